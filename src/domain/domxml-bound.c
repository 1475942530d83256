/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Guests whose memory stays where it is: part of their state is in a device of
 * the host, nobody but the processor can read it, or QEMU refuses.  They can be
 * shut down and booted elsewhere.
 *
 * This file has what cannot be asked (virt/vm-bound.h): libvirt's own refusals,
 * what fails only at the destination, and the usual cases for a VM that is off.
 */
#include "config.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "domxml-internal.h"

/* The guest unplugs it for a migration, and uses its virtio NIC meanwhile. */
#define TEAMED "teaming/@type='transient'"
#define NEEDS_FREQUENCY                                                        \
    " without a TSC frequency: with <timer name='tsc' frequency='HZ'/> in "    \
    "its <clock> it can"

/* @type NULL: whatever it is. */
static const struct {
    const char *element, *type, *why;
} devices[] = {
    {"disk", "nvme", "an NVMe device of the host"},
    {"disk", "vhostuser", "its state is in another process of the host"},
    {"disk", "vhostvdpa", "a device of the host"},
    {"disk", "dir", "a directory of the host"},
    {"interface", "hostdev", "a device of the host"},
    {"interface", "vdpa", "a device of the host"},
    {"filesystem", NULL,
     "a directory of the host, whose state QEMU cannot "
     "save"},
};

/* What only looks like one of the others from outside. */
static const char *
look_inside(const xmlNode *device)
{
    const xmlNode *model = qm__walk_child(device, "model");
    const xmlNode *graphics = qm__walk_child(model, "acceleration");

    if (qm__walk_is(device, "disk") &&
        qm__walk_child(device, "transient") != NULL)
        return "<transient/>: libvirt does not save changes to such a disk";
    if (qm__xml_matches(device, "self::disk/target[@bus='nvme'] | "
                                "self::controller[@type='nvme']"))
        return "an emulated NVMe controller: QEMU cannot save its state";
    if (qm__walk_is(device, "shmem") && !qm__walk_has(device, "role", "master"))
        return "<shmem>: memory of other guests, too, unless role='master'";
    if (qm__walk_is(device, "video") &&
        qm__walk_has(graphics, "accel3d", "yes"))
        return "<video> with accel3d='yes': its state is in the host's GPU";
    return NULL;
}

static char *
look_at(const xmlNode *device)
{
    g_autofree char *type = qm__walk_get(device, "type");
    const xmlNode *backend =
        qm__walk_is(device, "tpm") ? qm__walk_child(device, "backend") : NULL;
    const char *why = look_inside(device);

    if (why != NULL)
        return g_strdup(why);
    if (qm__walk_is(device, "hostdev") && g_strcmp0(type, "usb") != 0)
        return g_strdup_printf("<hostdev type='%s'>: a device of the host",
                               type != NULL ? type : "");
    if (qm__walk_has(backend, "type", "passthrough"))
        return g_strdup("<tpm>: the TPM of the host");
    for (size_t i = 0; i < G_N_ELEMENTS(devices); i++)
        if (qm__walk_is(device, devices[i].element) &&
            (devices[i].type == NULL || g_strcmp0(type, devices[i].type) == 0))
            return g_strdup_printf(
                "<%s%s%s%s>: %s", devices[i].element,
                devices[i].type != NULL ? " type='" : "",
                devices[i].type != NULL ? devices[i].type : "",
                devices[i].type != NULL ? "'" : "", devices[i].why);
    return NULL;
}

static bool
wants_invtsc(const xmlNode *root)
{
    return qm__xml_matches(qm__walk_child(root, "cpu"),
                           "feature[@name='invtsc'][not(@policy) or "
                           "@policy='require' or @policy='force']");
}

static bool
has_tsc_frequency(const xmlNode *root)
{
    return qm__xml_matches(qm__walk_child(root, "clock"),
                           "timer[@name='tsc'][@frequency]");
}

/* mode='host-model' enables all that the host has, unless it is turned off. */
static bool
wants_reenlightenment(const xmlNode *hyperv)
{
    const xmlNode *feature = qm__xml_child(hyperv, "reenlightenment");

    if (feature != NULL)
        return qm__walk_has(feature, "state", "on");
    return qm__walk_has(hyperv, "mode", "host-model");
}

/* QEMU saves a guest that uses re-enlightenment without a fixed TSC frequency,
 * and then refuses to load it.  It refuses to save the others. */
static const char *
check_cpu(const xmlNode *root)
{
    const xmlNode *hyperv =
        qm__xml_child(qm__walk_child(root, "features"), "hyperv");

    if (qm__walk_has(hyperv, "mode", "passthrough"))
        return "<hyperv mode='passthrough'>: with mode='custom' and a list of "
               "features it can";
    if (has_tsc_frequency(root))
        return NULL;
    if (wants_invtsc(root))
        return "CPU feature invtsc" NEEDS_FREQUENCY;
    if (wants_reenlightenment(hyperv))
        return "Hyper-V reenlightenment" NEEDS_FREQUENCY;
    return NULL;
}

static char *
find_bound(const xmlNode *root)
{
    const xmlNode *list = qm__walk_child(root, "devices");
    char *why = NULL;

    if (qm__walk_child(root, "launchSecurity") != NULL)
        return g_strdup("<launchSecurity>: the CPU encrypts its memory");
    why = g_strdup(check_cpu(root));
    for (const xmlNode *n = list != NULL ? list->children : NULL;
         n != NULL && why == NULL; n = n->next)
        if (n->type == XML_ELEMENT_NODE &&
            !qm__xml_matches(n, "self::*[" TEAMED "]"))
            why = look_at(n);
    return why;
}

/* These devices pin the guest's memory. */
static int64_t
teardown_of(const xmlNode *list, uint64_t memory)
{
    g_autoptr(GPtrArray) pinning = qm__xml_select(
        list, "hostdev[@type='pci' or @type='mdev'] | "
              "disk[@type='nvme' or @type='vhostvdpa'] | "
              "interface[@type='hostdev' or @type='vdpa' or " TEAMED "]");

    return qm__teardown_time(memory, pinning->len);
}

void
qm__domxml_read_bound(qm_domxml *d, const xmlNode *root)
{
    const xmlNode *list = qm__walk_child(root, "devices");
    g_autoptr(GPtrArray) sources = qm__xml_select(
        list, "interface[@type='network'][not(" TEAMED ")]/source[@network]");

    d->bound = find_bound(root);
    d->teamed = qm__xml_matches(list, "*[" TEAMED "]");
    d->teardown = teardown_of(list, d->memory);
    for (guint i = 0; i < sources->len; i++) {
        g_autofree char *name = qm__walk_get(sources->pdata[i], "network");

        qm__strv_append(&d->networks, name);
    }
}

const char *
qm__domxml_why_unsaved(const qm_domxml *d)
{
    return d->bound == NULL && d->teamed
               ? "<teaming type='transient'>: a paused guest cannot release "
                 "its NIC"
               : d->bound;
}
