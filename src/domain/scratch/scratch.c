/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a rehearsal's domain refers to nothing that belongs to the VM, or
 * that only one process can have.  libvirt relabels and QEMU locks what a
 * domain names, even a paused one.  What is taken out becomes a check, and a
 * device or QEMU argument that is not known here is taken out, too.
 */
#include "config.h"
#include <string.h>
#include <libxml/xpath.h>
#include "base/uuid-text.h"
#include "scratch-internal.h"
#include "base/strv.h"

/* The rest of a UUID is the kind and a hash of the host's name: hosts may share
 * the directory of TPM states. */
static const uint8_t uuid_prefix[] = {0x71, 0x6d, 0x2d, 0x73, 0x63, 0x72,
                                      0x41, 0x74, 0x83, 0x68, 0x2d};

typedef struct {
    qm_scratch *scratch;
    const qm_scratch_host *host;
} rewrite;

/* --- identity ------------------------------------------------------------ */

const char *
qm__scratch_name(qm_scratch_kind kind)
{
    static const char *const names[] = {
        [QM_SCRATCH_REHEARSAL] = "quickmig-rehearsal",
        [QM_SCRATCH_VALIDATION] = "quickmig-validation",
        [QM_SCRATCH_PROBE] = "quickmig-probe",
        [QM_SCRATCH_RESTORE] = "quickmig-restore-test",
        [QM_SCRATCH_MIGRATION] = "quickmig-migration-test",
    };

    return names[kind];
}

void
qm__scratch_uuid(qm_scratch_kind kind, uint8_t *ret_uuid)
{
    uint32_t host = g_str_hash(g_get_host_name());

    static_assert(sizeof uuid_prefix + 1 + sizeof host == QM_UUID_LEN);
    memcpy(ret_uuid, uuid_prefix, sizeof uuid_prefix);
    ret_uuid[sizeof uuid_prefix] = (uint8_t) kind;
    memcpy(ret_uuid + sizeof uuid_prefix + 1, &host, sizeof host);
}

bool
qm__is_scratch(const uint8_t *uuid)
{
    return memcmp(uuid, uuid_prefix, sizeof uuid_prefix) == 0;
}

/* --- XML ----------------------------------------------------------------- */

static char *
evaluate(xmlNode *from, const char *expression)
{
    xmlXPathContext *xpath = xmlXPathNewContext(from->doc);
    xmlXPathObject *found = xmlXPathNodeEval(from, BAD_CAST expression, xpath);
    xmlChar *text = xmlXPathCastToString(found);
    char *copy = g_strdup((const char *) text);

    xmlFree(text);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(xpath);
    return copy;
}

/* Of an element or an attribute. */
static void
set_text(xmlNode *node, const char *text)
{
    xmlNodeSetContent(node, NULL);
    (void) xmlAddChild(node, xmlNewDocText(node->doc, BAD_CAST text));
}

static void
set_child(xmlNode *parent, const char *child, const char *name,
          const char *value)
{
    qm__xml_set(qm__xml_ensure(parent, child), name, value);
}

/* Hooks may act on a domain's metadata.  libvirt deletes a TPM's state with the
 * domain, so it must not be the VM's. */
static void
set_identity(xmlNode *root, qm_scratch_kind kind)
{
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(kind, uuid);
    qm__xml_drop_all(root,
                     "name | uuid | hwuuid | title | description | metadata | "
                     "sysinfo/system/entry[@name='uuid'] | "
                     "devices/tpm/backend[@type='emulator']/source | "
                     "devices/tpm/backend/@persistent_state");
    set_text(qm__xml_ensure(root, "name"), qm__scratch_name(kind));
    set_text(qm__xml_ensure(root, "uuid"), QM_UUID_TEXT(uuid));
}

/* --- edits --------------------------------------------------------------- */

static void
drop(rewrite *w, xmlNode *node)
{
    qm__walk_drop(node);
}

static void
use_stand_in(rewrite *w, xmlNode *node)
{
    GPtrArray *checks = w->scratch->checks;
    qm_scratch_check *check = checks->pdata[checks->len - 1];

    check->stand_in = g_strdup_printf("%s/file-%u", w->host->dir, checks->len);
    set_text(node, check->stand_in);
}

/* libvirt chooses the socket of a virtio channel that names none. */
static void
disconnect(rewrite *w, xmlNode *device)
{
    qm__xml_drop_all(device, "source | protocol");
    if (!qm__xml_matches(device,
                         "self::channel[@type='unix'][target/@type='virtio']"))
        qm__xml_set(device, "type", "null");
}

/* Even an automatic port may be one that another VM has as its fixed port. */
static void
listen_nowhere(rewrite *w, xmlNode *display)
{
    qm__xml_drop_all(
        display,
        "listen | channel | @port | @tlsPort | @websocket | @autoport | "
        "@listen | @socket | @defaultMode");
    set_child(display, "listen", "type", "none");
}

/* libvirt generates a MAC address, and a port ID for Open vSwitch: the VM's own
 * would divert its traffic. */
static void
isolate(rewrite *w, xmlNode *interface)
{
    g_autofree char *network = evaluate(interface, "source/@network");

    if (qm__walk_has(interface, "type", "network") &&
        g_strv_contains(w->host->exclusive_networks, network)) {
        qm__scratch_note_inspected(w->scratch, "network %s", network);
        drop(w, interface);
        return;
    }
    qm__xml_drop_all(interface,
                     "mac | target | source/@portid | virtualport/parameters | "
                     "bandwidth/inbound/@floor | backend/@logFile");
    set_child(interface, "link", "state", "down");
}

static void
choose_cid(rewrite *w, xmlNode *vsock)
{
    qm__xml_drop_all(vsock, "cid");
    set_child(vsock, "cid", "auto", "yes");
}

static void
mute(rewrite *w, xmlNode *audio)
{
    qm__xml_drop_all(audio, "* | @*[name() != 'id']");
    qm__xml_set(audio, "type", "none");
}

static void
as_hard_disk(rewrite *w, xmlNode *disk)
{
    qm__xml_drop_all(disk, "@sgio | @rawio | source/reservations");
    qm__xml_set(disk, "device", "disk");
}

static void
leave_unchecked(rewrite *w, const char *what, const char *name)
{
    if (w->scratch->unchecked == NULL)
        w->scratch->unchecked = g_strdup_printf("%s %s", what, name);
}

static void
drop_unknown(rewrite *w, xmlNode *device)
{
    leave_unchecked(w, "the device", (const char *) device->name);
    drop(w, device);
}

/* Connecting to its peer would disturb that. */
static void
disconnect_unknown(rewrite *w, xmlNode *device)
{
    g_autofree char *type = qm__walk_get(device, "type");

    leave_unchecked(w, "a character device of type", type);
    disconnect(w, device);
}

/* Options that only describe the machine. */
static bool
is_harmless(const char *option, const char *value)
{
    static const char *const plain[] = {"cpu", "global", "machine", "M",
                                        "m",   "smp",    "smbios",  "fw_cfg",
                                        "set", NULL};
    static const char *const uses_host =
        "prealloc|host(bus|addr|device|port)?\"?[=:]|vfio|vhost|usb-host|"
        "^(drive|netdev|chardev)\\.";
    const char *name = option + strspn(option, "-");

    if (g_regex_match_simple(uses_host, value, 0, 0))
        return false;
    return g_strv_contains(plain, name) || strcmp(name, "device") == 0 ||
           (strcmp(name, "object") == 0 &&
            g_regex_match_simple("^memory-backend-(ram|memfd),", value, 0, 0));
}

/* Arguments depend on each other, so all stay or none. */
static void
filter_arguments(rewrite *w, xmlNode *commandline)
{
    g_autoptr(GPtrArray) args =
        qm__xml_select(commandline, "*[local-name()='arg']");

    for (guint i = 0; i < args->len; i += 2) {
        g_autofree char *option = evaluate(args->pdata[i], "@value");
        g_autofree char *value =
            i + 1 < args->len ? evaluate(args->pdata[i + 1], "@value") : NULL;

        if (value == NULL || !is_harmless(option, value)) {
            option[strcspn(option, " =,")] = '\0'; /* values may be secret */
            leave_unchecked(w, "the QEMU argument", option);
            drop(w, commandline);
            return;
        }
    }
}

/* --- the rules ----------------------------------------------------------- */

#define CHARDEV                                                                \
    "(devices/serial | devices/console | devices/parallel | "                  \
    "devices/channel | devices/redirdev | devices/smartcard | "                \
    "devices/rng/backend)"
#define DISPLAY       "devices/graphics[@type='vnc' or @type='spice' or @type='rdp']"
#define ON_PORT(port) "concat(" port ", ' ', (@listen | listen/@address))"
#define NIC           "devices/interface"
#define PASSED        "(devices/hostdev | " NIC "[@type='hostdev'])"

typedef struct {
    const char *nodes; /* XPath from <domain> */
    const char *what;
    qm_check_kind check;
    const char *subject; /* XPath from each node */
    bool inspected;      /* the edit leaves a part of the machine untested */
    void (*edit)(rewrite *w, xmlNode *node); /* may be NULL */
} rule;

/* Applied in this order. */
static const rule rules[] = {
    {"os/kernel | os/dtb | os/shim | os/acpi/table | "
     "os/loader[@type='pflash'][not(@readonly='yes')][normalize-space()] | "
     "sysinfo[@type='fwcfg']/entry/@file",
     "boot file", QM_CHECK_COPY, ".", false, use_stand_in},
    {"os/initrd", "initrd", QM_CHECK_SIZE, ".", false, use_stand_in},
    {"os/nvram[@type='block' or @type='network']", "UEFI variables",
     QM_CHECK_EXISTS, "source/@dev", true, NULL},
    {"os/varstore/@path", NULL, 0, NULL, false, drop},

    {"memoryBacking/hugepages", "huge pages", 0, NULL, true, drop},
    {"devices/memory/source/pagesize", "huge pages", 0, NULL, true, drop},
    {"memoryBacking/locked | memoryBacking/allocation[@mode='immediate']",
     "preallocated memory", 0, NULL, true, drop},
    {"memoryBacking/allocation", NULL, 0, NULL, false, drop},
    {"devices/memory[@model != 'dimm' and @model != 'virtio-mem']",
     "memory device", QM_CHECK_EXISTS, "source/path", true, drop},
    {"launchSecurity", "launch security", 0, NULL, true, drop},
    {"cputune/cachetune | cputune/memorytune", "resource control",
     QM_CHECK_EXISTS, "'/sys/fs/resctrl/info'", true, drop},

    {"devices/disk[@type='dir' or @type='vhostuser' or @type='vhostvdpa']",
     "disk", QM_CHECK_EXISTS, "source/@dir | source/@path | source/@dev", true,
     drop},
    {"devices/disk[@device='lun']", "SCSI passthrough", 0, NULL, true,
     as_hard_disk},
    {"devices/disk/mirror", NULL, 0, NULL, false, drop},

    {PASSED "[source/address/@slot] | devices/disk[@type='nvme']", "PCI device",
     QM_CHECK_PCI,
     "concat(source/address/@domain, ':', source/address/@bus, ':', "
     "source/address/@slot, ':', source/address/@function)",
     true, drop},
    {"devices/hostdev[@type='usb'][source/@startupPolicy='optional']", NULL, 0,
     NULL, false, drop},
    {"devices/hostdev[@type='usb']", "USB device", QM_CHECK_USB,
     "concat(source/vendor/@id, ':', source/product/@id, ':', "
     "source/address/@bus, ':', source/address/@device)",
     true, drop},
    {"devices/hostdev[@type='mdev']", "mediated device", QM_CHECK_EXISTS,
     "concat('/sys/bus/mdev/devices/', source/address/@uuid)", true, drop},
    {"devices/hostdev[@type='scsi'][source/adapter]", "SCSI device",
     QM_CHECK_EXISTS,
     "concat('/sys/bus/scsi/devices/', substring-after(source/adapter/@name, "
     "'host'), ':', source/address/@bus, ':', source/address/@target, ':', "
     "source/address/@unit)",
     true, drop},

    {NIC "[@type != 'ethernet']/target[not(@managed='no')]/@dev"
         "[not(starts-with(., 'vnet') or starts-with(., 'macv'))]",
     "tap device", QM_CHECK_NO_LINK, ".", false, NULL},
    {NIC "/target[@managed='no']/@dev", "tap device", QM_CHECK_LINK, ".", true,
     NULL},
    {NIC "[@type='direct'][source/@mode='passthrough' or "
         "starts-with(virtualport/@type, '802')]",
     "network device", QM_CHECK_LINK, "source/@dev", true, drop},
    {NIC "[@type='server'] | " NIC "/portForward[@proto='tcp']", "network port",
     QM_CHECK_PORT,
     "concat((source/@port | range/@start), ' ', (source/@address | @address))",
     false, NULL},
    {NIC "/portForward", "port forwarding", 0, NULL, true, drop},
    {NIC "[not(@type='bridge' or @type='network' or @type='direct' or "
         "@type='user' or @type='hostdev') or virtualport/@type='midonet']",
     "network interface", QM_CHECK_EXISTS,
     "script/@path | source[@mode='client']/@path | self::*[@type='vdpa']"
     "/source/@dev",
     true, drop},
    {NIC "[not(@type='hostdev')]", NULL, 0, NULL, false, isolate},

    {CHARDEV "/log", "log file", QM_CHECK_CREATABLE, "@file", false, drop},
    {CHARDEV "[@type='file']", "output file", QM_CHECK_CREATABLE,
     "source/@path", false, disconnect},
    {CHARDEV "[@type='unix'][not(source) or source/@mode='bind']", "socket",
     QM_CHECK_CREATABLE, "source/@path[not(contains(., '/qemu/channel/'))]",
     false, disconnect},
    {CHARDEV "[@type='tcp'][source/@mode='bind']", "character device",
     QM_CHECK_PORT, "concat(source/@service, ' ', source/@host)", false,
     disconnect},
    {CHARDEV "[@type='dev' or @type='unix'][source]", "character device",
     QM_CHECK_EXISTS, "source[not(reconnect/@enabled='yes')]/@path", true,
     disconnect},
    {CHARDEV "[@type='udp' or @type='tcp' and source/reconnect/@enabled='yes']",
     NULL, 0, NULL, false, disconnect},

    {DISPLAY, "display", QM_CHECK_PORT,
     ON_PORT("number(@port) * not(@autoport='yes')"), false, NULL},
    {DISPLAY "[@tlsPort > 0][not(@autoport='yes')]", "display", QM_CHECK_PORT,
     ON_PORT("@tlsPort"), false, NULL},
    {DISPLAY "[@websocket > 0]", "display", QM_CHECK_PORT,
     ON_PORT("@websocket"), false, NULL},
    {DISPLAY "/listen[@type='network']", "display", QM_CHECK_NETWORK,
     "@network", false, NULL},
    {DISPLAY "//@socket[not(contains(., '/qemu/domain-'))]", "display socket",
     QM_CHECK_CREATABLE, ".", false, NULL},
    {"devices/graphics[@type='rdp']", "RDP display", 0, NULL, true, drop},
    {DISPLAY, NULL, 0, NULL, false, listen_nowhere},

    {"devices/audio[@type='file']", "audio file", QM_CHECK_CREATABLE, "@path",
     false, mute},
    {"devices/audio[not(@type='none' or @type='spice' or @type='dbus')]",
     "audio backend", 0, NULL, true, mute},
    {"devices/input[@type='passthrough' or @type='evdev']", "input device",
     QM_CHECK_EXISTS, "source/@evdev | source/@dev", true, drop},
    {"devices/tpm[backend/@type != 'emulator']", "TPM", QM_CHECK_EXISTS,
     "backend/device/@path | backend/source/@path", true, drop},
    {"devices/tpm[backend/encryption]", "TPM state", 0, NULL, true, NULL},
    {"devices/filesystem[source/@socket]", "virtiofs socket", QM_CHECK_EXISTS,
     "source/@socket", true, drop},
    {"devices/shmem", "shared memory", QM_CHECK_EXISTS, "server/@path", true,
     drop},
    {"devices/lease", "lease", QM_CHECK_EXISTS, "target/@path", true, drop},
    {"devices/vsock", NULL, 0, NULL, false, choose_cid},

    /* Whatever could still reach outside. */
    {CHARDEV "[@type='tcp' or @type='pipe' or @type='nmdm' or @type='stdio']",
     NULL, 0, NULL, false, disconnect_unknown},
    {PASSED
     " | devices/*[not(contains(' emulator disk controller "
     "filesystem interface input sound audio graphics video console parallel "
     "serial channel smartcard hub redirdev redirfilter rng tpm memory "
     "watchdog memballoon nvram panic iommu vsock crypto ', "
     "concat(' ', name(), ' ')))]",
     NULL, 0, NULL, false, drop_unknown},
    {"*[local-name()='commandline']", NULL, 0, NULL, false, filter_arguments},
};

static void
free_check(gpointer p)
{
    qm_scratch_check *check = p;

    g_free(check->subject);
    g_free(check->stand_in);
    g_free(check);
}

static void
apply_to(rewrite *w, const rule *r, xmlNode *node)
{
    g_autofree char *subject =
        r->subject != NULL ? evaluate(node, r->subject) : NULL;
    bool named = subject != NULL && subject[0] != '\0';

    if (r->inspected)
        qm__scratch_note_inspected(w->scratch, "%s%s%s", r->what,
                                   named ? " " : "", named ? subject : "");
    if (named) {
        qm_scratch_check *check = g_new0(qm_scratch_check, 1);

        *check = (qm_scratch_check){r->check, r->what,
                                    g_steal_pointer(&subject), NULL};
        g_ptr_array_add(w->scratch->checks, check);
    }
    if (r->edit != NULL && (named || r->edit != use_stand_in))
        r->edit(w, node);
}

static void
read_settings(qm_scratch *s, xmlNode *root)
{
    s->user = evaluate(root, "seclabel[@type='static'][@model='dac']/label");
    if (s->user[0] == '\0')
        g_clear_pointer(&s->user, g_free);
    s->relabel = !qm__xml_matches(
        root, "seclabel[@model='dac'][@relabel='no' or @type='none']");
    s->pinned = qm__xml_matches(
        root, "memoryBacking/locked | launchSecurity | "
              "memoryBacking/allocation[@mode='immediate'] | " PASSED
              "[source/address/@slot]");
}

bool
qm__scratch_new(const char *xml, const qm_scratch_host *host, qm_scratch **ret,
                GError **error)
{
    g_autoptr(qm_scratch) s = g_new0(qm_scratch, 1);
    rewrite w = {.scratch = s, .host = host};
    xmlNode *root;

    s->xml = g_new0(struct qm_scratch_xml, 1);
    s->xml->disks = g_ptr_array_new();
    s->disks = qm__disks_new();
    s->checks = g_ptr_array_new_with_free_func(free_check);
    s->inspected = g_ptr_array_new_with_free_func(g_free);
    if (!qm__walk_parse(xml, "the domain's XML", &s->xml->doc, error))
        return false;
    root = xmlDocGetRootElement(s->xml->doc);
    read_settings(s, root);
    set_identity(root, QM_SCRATCH_REHEARSAL);
    for (size_t i = 0; i < G_N_ELEMENTS(rules); i++) {
        g_autoptr(GPtrArray) nodes = qm__xml_select(root, rules[i].nodes);

        for (guint n = nodes->len; n-- > 0;) /* children first */
            apply_to(&w, &rules[i], nodes->pdata[n]);
    }
    /* The kernel charges a memfd only for the pages that are used. */
    if (host->strict_overcommit)
        set_child(qm__xml_ensure(root, "memoryBacking"), "source", "type",
                  "memfd");
    s->has_nvram = qm__xml_child(qm__xml_child(root, "os"), "nvram") != NULL;
    for (xmlNode *n = qm__xml_device(s->xml->doc, "disk"); n != NULL;
         n = qm__xml_next(n)) {
        g_ptr_array_add(s->xml->disks, n);
        g_ptr_array_add(s->disks, qm__xml_disk(n));
    }
    *ret = g_steal_pointer(&s);
    return true;
}

void
qm__scratch_free(qm_scratch *s)
{
    if (s == NULL)
        return;
    xmlFreeDoc(s->xml->doc);
    g_ptr_array_unref(s->xml->disks);
    g_free(s->xml);
    g_ptr_array_unref(s->disks);
    g_ptr_array_unref(s->checks);
    g_ptr_array_unref(s->inspected);
    g_free(s->unchecked);
    g_free(s->user);
    g_free(s);
}

void
qm__scratch_note_inspected(qm_scratch *s, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    if (!g_ptr_array_find_with_equal_func(s->inspected, text, g_str_equal,
                                          NULL))
        g_ptr_array_add(s->inspected, g_steal_pointer(&text));
}

void
qm__scratch_set_nvram(qm_scratch *s, const char *path)
{
    xmlNode *os = qm__xml_ensure(xmlDocGetRootElement(s->xml->doc), "os");
    xmlNode *nvram;

    if (qm__walk_child(os, "varstore") != NULL) {
        set_child(os, "varstore", "path", path);
        return;
    }
    nvram = qm__xml_ensure(os, "nvram");
    (void) xmlUnsetProp(nvram, BAD_CAST "type");
    set_text(nvram, path);
}

char *
qm__scratch_text(const qm_scratch *s)
{
    return qm__domxml_text(s->xml->doc);
}

char *
qm__scratch_for_boot(qm_scratch *s, char *const *copies)
{
    xmlNode *root = xmlDocGetRootElement(s->xml->doc);

    set_identity(root, QM_SCRATCH_RESTORE);
    qm__xml_drop_all(
        root, "devices/interface | devices/filesystem | devices/vsock | "
              "devices/smartcard | devices/crypto | "
              "cputune | numatune | vcpu/@cpuset | seclabel | on_poweroff | "
              "on_reboot | on_crash | *[local-name()='override']");
    for (guint i = 0; i < s->disks->len; i++) {
        const qm_disk *disk = s->disks->pdata[i];
        const char *path =
            disk->target != NULL ? qm__strv_value(copies, disk->target) : NULL;
        xmlNode *node = s->xml->disks->pdata[i];

        qm__xml_drop(node, "source", "auth", "driver", NULL);
        (void) qm__xml_add(node, "source");
        if (path != NULL)
            qm__xml_set_file(node, path, "qcow2");
        else
            qm__walk_drop(node);
    }
    return qm__scratch_text(s);
}

/* A definition that a kill leaves behind names the VM's disks. */
bool
qm__scratch_for_validation(const char *xml, char **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "the domain's XML", &doc, error);

    if (root == NULL)
        return false;
    set_identity(root, QM_SCRATCH_VALIDATION);
    set_text(qm__xml_ensure(qm__xml_ensure(root, "os"), "kernel"),
             "/nonexistent/only-for-validation");
    *ret = qm__domxml_text(doc);
    return true;
}
