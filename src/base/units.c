/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "units.h"

char *
qm__bytes(uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double value = (double) bytes;
    int unit = -1;

    while (value >= 1024 && unit + 1 < (int) G_N_ELEMENTS(units)) {
        value /= 1024;
        unit++;
    }
    if (unit < 0)
        return g_strdup_printf("%u B", (unsigned) bytes);
    if (value < 10 && value != (double) (unsigned) value)
        return g_strdup_printf("%.1f %s", value, units[unit]);
    return g_strdup_printf("%.0f %s", value, units[unit]);
}

char *
qm__duration(uint64_t us)
{
    if (us == 0)
        return g_strdup("-");
    if (us < 1000)
        return g_strdup("<1 ms");
    if (us < 1000 * 1000)
        return g_strdup_printf("%u ms", (unsigned) (us / 1000));
    if (us < UINT64_C(100) * 1000 * 1000)
        return g_strdup_printf("%.1f s", (double) us / 1e6);
    return g_strdup_printf("%.0f s", (double) us / 1e6);
}

char *
qm__speed(uint64_t bytes, uint64_t duration_us)
{
    if (bytes == 0 || duration_us == 0)
        return g_strdup("-");
    /* bytes per µs = MB/s */
    return g_strdup_printf("%.0f MB/s", (double) bytes / (double) duration_us);
}

char *
qm__local_time(int64_t time_us)
{
    g_autoptr(GDateTime) t = g_date_time_new_from_unix_local(time_us / 1000000);

    if (time_us == 0 || t == NULL)
        return g_strdup("-");
    return g_date_time_format(t, "%Y-%m-%d %H:%M:%S");
}
