/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* The first number of a process is parsed correctly, even if GLib's one-time
 * set-up changes errno. */
#include "config.h"
#include <dlfcn.h>
#include <errno.h>
#include <locale.h>
#include "domain/domxml.h"
#include "unit.h"

static unsigned locales_made;

/* GLib calls this in its set-up.  It leaves errno as a contended lock does. */
locale_t
newlocale(int mask, const char *name, locale_t base)
{
    locale_t (*real)(int, const char *, locale_t);
    locale_t made;

    *(void **) &real = dlsym(RTLD_NEXT, "newlocale");
    made = real(mask, name, base);
    locales_made++;
    errno = EAGAIN;
    return made;
}

static void
vcpus_are_accepted(void **state)
{
    g_autoptr(qm_domxml) d = NULL;

    CHECK_OK(qm__domxml_parse(
        "<domain type='kvm'><name>web</name><memory>65536</memory>"
        "<uuid>0f1e2d3c-4b5a-4978-8695-a4b3c2d1e0f0</uuid>"
        "<vcpu>3</vcpu><devices><disk type='file' device='disk'>"
        "<driver name='qemu' type='raw'/><source file='/srv/web.img'/>"
        "<target dev='vda'/></disk></devices></domain>",
        &d, &err));
    assert_int_equal(d->vcpus, 3);
    assert_true(locales_made > 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(vcpus_are_accepted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
