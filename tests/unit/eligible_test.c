/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Where a VM can run: one thing wrong at a time, how sure that is, and what its
 * XML asks for. */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "rating/eligible.h"

/* Literals stand for strings that nobody changes or frees here. */
#ifdef __clang__
#pragma GCC diagnostic ignored "-Wincompatible-pointer-types"
#else
#pragma GCC diagnostic ignored "-Wdiscarded-qualifiers"
#endif

#define MIB UINT64_C(1048576)

static char *types[] = {"kvm", "qemu", NULL};
static char *emulators[] = {"/usr/bin/qemu-system-x86_64", NULL};
static char *machines[] = {"pc-q35-7.2", "q35", NULL};
static char *links[] = {"lo", "br0", "eth1", NULL};
static char *networks[] = {"default", NULL};
static char *br0[] = {"br0", NULL};
static char *br9[] = {"br0", "br9", NULL};
static char *eth9[] = {"eth9", NULL};
static char *guests[] = {"guests", NULL};

typedef struct {
    qm_needs needs;
    qm_host host;
    qm_node_facts facts, owner;
    qm_candidate c;
} scene;

static void
begin(scene *s)
{
    memset(s, 0, sizeof *s);
    s->needs = (qm_needs){.memory = 1024 * MIB,
                          .vcpus = 2,
                          .type = "kvm",
                          .machine = "pc-q35-7.2",
                          .bridges = br0};
    s->host = (qm_host){.types = types,
                        .emulators = emulators,
                        .machines = machines,
                        .links = links,
                        .networks = networks};
    s->facts = (qm_node_facts){.cpu_vendor = "AMD",
                               .cpu_model = "EPYC",
                               .cpus = 4,
                               .memory = 8192,
                               .memory_free = 4096,
                               .qemu = 7002000};
    s->owner = s->facts;
    s->c = (qm_candidate){.needs = &s->needs,
                          .host = &s->host,
                          .facts = &s->facts,
                          .owner = &s->owner};
}

typedef enum { FINE, DOUBT, CERTAIN } surety;

static void
expect(const scene *s, surety sure, const char *part)
{
    bool certain;
    bool network;
    g_autofree char *why = qm__ineligible(&s->c, &certain, &network);

    if (sure == FINE && why != NULL)
        fail_msg("\"%s\", but it can run", why);
    if (sure != FINE && (why == NULL || strstr(why, part) == NULL))
        fail_msg("\"%s\" does not say \"%s\"", why, part);
    if (certain != (sure == CERTAIN))
        fail_msg("\"%s\" is %s", why, certain ? "certain" : "a doubt");
    assert_int_equal(network, why != NULL && (strstr(why, "network") != NULL ||
                                              strstr(why, "bridge") != NULL));
}

static void
test_fits(void **state)
{
    scene s;

    begin(&s);
    expect(&s, FINE, NULL);
    s.c.owner = NULL;
    expect(&s, FINE, NULL);
}

/* What libvirt refuses. */
static void
test_certain(void **state)
{
    qm_cpu_problem cpu = {"no avx512", true};
    scene s;

    begin(&s), s.needs.type = "xen", expect(&s, CERTAIN, "type xen");
    begin(&s), s.needs.machine = "pc-q35-9.0";
    expect(&s, CERTAIN, "pc-q35-9.0");
    begin(&s), s.needs.bridges = br9, expect(&s, CERTAIN, "no bridge br9");
    begin(&s), s.needs.devices = eth9, expect(&s, CERTAIN, "device eth9");
    begin(&s), s.needs.networks = guests,
               expect(&s, CERTAIN, "network guests is not defined");
    s.host.inactive_networks = guests,
    expect(&s, CERTAIN, "network guests is not active");
    begin(&s), s.c.cpu = &cpu, expect(&s, CERTAIN, "CPU: no avx512");
    begin(&s), s.c.storage_problem = "no LUN", expect(&s, CERTAIN, "no LUN");
}

/* What may go well all the same. */
static void
test_doubts(void **state)
{
    qm_cpu_problem cpu = {"no avx512", false};
    scene s;

    /* Hosts overcommit. */
    begin(&s), s.needs.memory = 4096 * MIB;
    expect(&s, DOUBT, "4096 MiB of memory");
    s.needs.memory = 1024 * 1024 * MIB;
    expect(&s, DOUBT, "4096 MiB of memory");
    s.needs.hugepages = true;
    expect(&s, FINE, NULL);
    begin(&s), s.c.cpu = &cpu, expect(&s, DOUBT, "CPU: no avx512");
    /* A script may make the bridge when the VM starts. */
    begin(&s), s.needs.bridges = br9, s.host.hooks = true;
    expect(&s, DOUBT, "no bridge br9");
    /* What is certain counts first. */
    s.needs.type = "xen";
    expect(&s, CERTAIN, "type xen");
}

/* A guest that runs needs the machine that it has.  Versions of the QEMUs that
 * are installed say nothing of that: machine types have their own, so that
 * older ones know them, and another QEMU may have been installed since its
 * start. */
static void
test_older_qemu(void **state)
{
    scene s;

    begin(&s);
    s.facts.qemu = 7002000;
    s.owner.qemu = 10000000;
    expect(&s, FINE, NULL);
    s.needs.machine = "q35";
    expect(&s, FINE, NULL); /* not known: libvirt will say */
    s.c.runs_as = "pc-q35-7.2";
    expect(&s, FINE, NULL);
    s.c.runs_as = "pc-q35-10.0";
    expect(&s, DOUBT, "it runs as machine type pc-q35-10.0");
}

/* Another emulator has machines of its own. */
static void
test_other_emulator(void **state)
{
    scene s;

    begin(&s);
    s.needs.machine = "pc-q35-rhel9.4.0";
    s.needs.emulator = emulators[0];
    expect(&s, CERTAIN, "pc-q35-rhel9.4.0");
    s.needs.emulator = "/opt/qemu/bin/qemu";
    expect(&s, FINE, NULL);
}

/* Names of models differ between versions of libvirt, for equal CPUs. */
static void
test_host_cpu(void **state)
{
    scene s;

    begin(&s);
    s.facts.cpu_vendor = "Intel";
    s.facts.cpu_model = "Cascadelake-Server";
    expect(&s, FINE, NULL);
    s.needs.host_cpu = true;
    expect(&s, DOUBT, "CPU of Intel here, of AMD");
    s.owner.cpu_vendor = "Intel";
    s.owner.cpu_model = "Cascadelake-Server-v1";
    expect(&s, FINE, NULL);
    s.owner.cpu_vendor = "AMD";
    s.c.owner = NULL; /* off: it starts with whatever there is */
    expect(&s, FINE, NULL);
}

/* Set aside before, so that a start fails where there are too few at all. */
static void
test_huge_pages(void **state)
{
    scene s;

    begin(&s), s.needs.hugepages = true;
    expect(&s, FINE, NULL); /* not known */
    s.host.page = 2048;
    s.host.pages[0] = (qm_pages){1048576, 0, 0};
    expect(&s, CERTAIN, "no huge pages of 2048 KiB here");
    s.host.pages[1] = (qm_pages){2048, 511, 511};
    expect(&s, CERTAIN, "1022 MiB of huge pages (2048 KiB) are here");
    s.host.pages[1].total = 512;
    expect(&s, DOUBT, "are free, it needs 1024");
    s.host.pages[1].free = 512;
    expect(&s, FINE, NULL);
    s.needs.page = 1048576;
    expect(&s, CERTAIN, "0 MiB of huge pages (1048576 KiB) are here");
    s.host.hooks = true; /* a script may make them */
    expect(&s, DOUBT, "0 MiB of huge pages");
    s.host.hooks = false;
    s.needs.pages = true;
    expect(&s, FINE, NULL);
}

static void
test_pins(void **state)
{
    scene s;

    begin(&s), s.needs.cpus = "2-5", s.needs.nodes = "1";
    expect(&s, FINE, NULL);
    s.host.cpus = "0-7", s.host.nodes = "0-1";
    expect(&s, FINE, NULL);
    s.host.cpus = "0-3";
    expect(&s, DOUBT, "it is pinned to CPUs 2-5, here are 0-3");
    s.host.nodes = "0";
    expect(&s, DOUBT, "it is pinned to NUMA nodes 1, here are 0");
}

/* A doubt does not drive a VM away from where it runs. */
static void
test_here(void **state)
{
    scene s;

    begin(&s);
    s.c.here = true;
    s.needs.bridges = br9;
    s.c.storage_problem = "no LUN";
    s.facts.memory_free = 0;
    expect(&s, FINE, NULL);
}

static void
test_unknown(void **state)
{
    scene s;

    begin(&s);
    memset(&s.host, 0, sizeof s.host);
    memset(&s.facts, 0, sizeof s.facts);
    s.needs.host_cpu = true;
    expect(&s, FINE, NULL);
}

static const char xml[] =
    "<domain type='kvm'><name>a</name>"
    "<uuid>11111111-2222-3333-4444-555555555555</uuid>"
    "<memory unit='GiB'>2</memory><memoryBacking><hugepages/></memoryBacking>"
    "<vcpu>3</vcpu>"
    "<os><type arch='x86_64' machine='q35'>hvm</type></os>%s<devices>"
    "<emulator>/usr/bin/qemu-system-x86_64</emulator>"
    "<disk type='network' device='disk'><source protocol='iscsi' "
    "name='iqn.2026-01.org.example:a/1'><host name='san'/></source>"
    "<target dev='vda'/></disk>"
    "<interface type='bridge'><source bridge='br0'/></interface>"
    "<interface type='network'><source network='guests'/></interface>"
    "<interface type='direct'><source dev='eth1' mode='bridge'/></interface>"
    "<interface type='user'/></devices></domain>";

static qm_needs *
needs_of(const char *cpu)
{
    G_GNUC_BEGIN_IGNORE_DEPRECATIONS
    g_autofree char *text = g_strdup_printf(xml, cpu);
    G_GNUC_END_IGNORE_DEPRECATIONS
    qm_needs *needs = NULL;

    CHECK_OK(qm__needs_parse(text, &needs, &err));
    return needs;
}

static void
test_needs(void **state)
{
    g_autoptr(qm_needs) plain = needs_of("");
    g_autoptr(qm_needs) model =
        needs_of("<cpu mode='custom'><model>EPYC</model></cpu>");
    g_autoptr(qm_needs) host = needs_of("<cpu mode='host-passthrough'/>");
    g_autoptr(qm_needs) topology =
        needs_of("<cpu><topology sockets='1' cores='3' threads='1'/></cpu>");
    qm_needs *none = NULL;

    assert_int_equal(plain->memory, 2048 * MIB);
    assert_int_equal(plain->vcpus, 3);
    assert_string_equal(plain->type, "kvm");
    assert_string_equal(plain->arch, "x86_64");
    assert_string_equal(plain->machine, "q35");
    assert_string_equal(plain->bridges[0], "br0");
    assert_null(plain->bridges[1]);
    assert_string_equal(plain->networks[0], "guests");
    assert_string_equal(plain->devices[0], "eth1");
    assert_null(plain->devices[1]);
    assert_string_equal(plain->emulator, "/usr/bin/qemu-system-x86_64");
    assert_true(plain->hugepages);
    assert_null(plain->cpu);
    assert_false(plain->host_cpu);
    assert_non_null(strstr(model->cpu, "<model>EPYC</model>"));
    assert_int_equal(model->cpu_check, QM_CPU_CHECK_PARTIAL);
    assert_true(host->host_cpu);
    assert_null(host->cpu);
    assert_null(topology->cpu);
    assert_false(topology->host_cpu);
    CHECK_FAILS(qm__needs_parse("<domain/>", &none, &err), QM_ERROR_INVALID);
}

static void
test_needs_of_a_tuned_one(void **state)
{
    g_autoptr(qm_needs) tuned = needs_of(
        "<cputune><vcpupin vcpu='0' cpuset='4'/><vcpupin vcpu='1' "
        "cpuset='6,7'/>"
        "<emulatorpin cpuset='0-1'/></cputune><numatune><memory mode='strict' "
        "nodeset='0'/><memnode cellid='0' mode='strict' nodeset='1'/>"
        "</numatune>");
    g_autoptr(qm_needs) plain = needs_of("");

    assert_string_equal(tuned->cpus, "0-1,4,6-7");
    assert_string_equal(tuned->nodes, "0-1");
    assert_int_equal(tuned->page, 0);
    assert_null(plain->cpus);
    assert_null(plain->nodes);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fits),
        cmocka_unit_test(test_certain),
        cmocka_unit_test(test_doubts),
        cmocka_unit_test(test_older_qemu),
        cmocka_unit_test(test_other_emulator),
        cmocka_unit_test(test_host_cpu),
        cmocka_unit_test(test_huge_pages),
        cmocka_unit_test(test_pins),
        cmocka_unit_test(test_here),
        cmocka_unit_test(test_unknown),
        cmocka_unit_test(test_needs),
        cmocka_unit_test(test_needs_of_a_tuned_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
