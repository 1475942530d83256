/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * On its way into a gate a CHAP secret leaves no copy in either process: this
 * one's memory is searched after each half of the way.  The test itself keeps
 * the secret masked.
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "engine/access/iscsi/gate-client.h"
#include "virt/vm.h"
#include "settings.h"
#include "unit.h"

#define MASK     0x55
#define LENGTH   48                   /* free() writes over the first 16 */
#define TAIL     24                   /* what is looked for */
#define HUGE_MAP (UINT64_C(64) << 20) /* a sanitizer's */
#define PLACE    "################################################"

static_assert(sizeof PLACE - 1 == LENGTH);

static volatile char masked[LENGTH];

static void
choose_secret(void)
{
    for (int i = 0; i < LENGTH; i++)
        masked[i] = (char) (g_random_int_range('a', 'z' + 1) ^ MASK);
}

/* In the place of PLACE, so that no more copies are made. */
static void
write_secret(char *text)
{
    char *at = strstr(text, PLACE);

    assert_non_null(at);
    for (int i = 0; i < LENGTH; i++)
        at[i] = (char) (masked[i] ^ MASK);
}

static bool
is_in(const char *bytes, size_t length)
{
    for (size_t at = 0; at + TAIL <= length; at++) {
        int i = 0;

        while (i < TAIL && (bytes[at + i] ^ MASK) == masked[LENGTH - TAIL + i])
            i++;
        if (i == TAIL)
            return true;
    }
    return false;
}

static bool
is_in_map(int memory, uint64_t from, uint64_t to)
{
    static char bytes[65536]; /* itself looked at: wiped each time */
    bool found = false;

    for (uint64_t at = from; at < to && !found; at += sizeof bytes - TAIL) {
        ssize_t n =
            pread(memory, bytes, MIN(sizeof bytes, to - at), (off_t) at);

        found = n > 0 && is_in(bytes, (size_t) n);
        explicit_bzero(bytes, sizeof bytes);
    }
    return found;
}

static bool
is_in_memory(void)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    int memory = open("/proc/self/mem", O_RDONLY | O_CLOEXEC);
    char line[512];
    bool found = false;

    assert_non_null(maps);
    assert_true(memory >= 0);
    while (!found && fgets(line, sizeof line, maps) != NULL) {
        uint64_t from, to;

        if (sscanf(line, "%" SCNx64 "-%" SCNx64 " rw", &from, &to) == 2 &&
            strstr(line, " rw") != NULL && to - from < HUGE_MAP)
            found = is_in_map(memory, from, to);
    }
    fclose(maps);
    close(memory);
    return found;
}

static char *
secret_text(void)
{
    char *text = g_strdup(PLACE);

    write_secret(text);
    return text;
}

static void
it_would_be_found(void **state)
{
    char *text = secret_text();

    assert_true(is_in_memory());
    qm__secret_free(text);
    assert_false(is_in_memory());
}

static void
what_starts_a_gate(void **state)
{
    qm_url url = {.portal = (char *) "127.0.0.1:1",
                  .iqn = (char *) "iqn.2026-01.org.example:t",
                  .user = (char *) "joe"};
    qm_disk disk = {.target = (char *) "vda", .url = &url};
    qm_gate_config config = {
        .vm_name = "vm", .disk = &disk, .vault_url = "/vault", .node_id = 1};
    char *secret = secret_text(), *vault_secret = secret_text();

    /* It takes the configuration, and reports nothing. */
    assert_int_equal(setenv("QM_GATE_PROGRAM", "/bin/true", 1), 0);
    config.disk_secret = secret;
    config.vault_secret = vault_secret;
    CHECK_FAILS(qm__gate_start(&config, qm__deadline_in(10 * QM_S), &err),
                QM_ERROR_LOST);
    qm__secret_free(secret);
    qm__secret_free(vault_secret);
    assert_false(is_in_memory());
}

static void
the_gate_itself(void **state)
{
    char *json = g_strdup(
        "{\"vm_uuid\":\"00000000-0000-0000-0000-000000000001\","
        "\"vm_name\":\"vm\",\"disk\":\"vda\",\"portal\":\"host:3260\","
        "\"iqn\":\"iqn.2026-01.x:y\",\"lun\":1,\"user\":\"u\","
        "\"vault\":\"/vault\",\"node_id\":3,\"qemu_uid\":1,\"qemu_gid\":1,"
        "\"secret\":\"" PLACE "\",\"vault_secret\":\"" PLACE "\"}");
    gate_settings *s;
    int fds[2];

    write_secret(json);
    write_secret(json);
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(write(fds[1], json, strlen(json)), strlen(json));
    close(fds[1]);
    qm__secret_free(json);
    CHECK_OK(gate_settings_read(fds[0], &s, &err));
    close(fds[0]);
    assert_true(is_in_memory());
    assert_string_equal(s->secret, s->vault_secret);
    gate_settings_free(s);
    assert_false(is_in_memory());
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_would_be_found),
        cmocka_unit_test(what_starts_a_gate),
        cmocka_unit_test(the_gate_itself),
    };

    choose_secret();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
