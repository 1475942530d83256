/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/uuid-text.h"
#include "domxml-internal.h"
#include "firmware.h"

static const char *
libvirt_dir(void)
{
    const char *dir = secure_getenv("QM_LIBVIRT_DIR");

    return dir != NULL ? dir : "/var/lib/libvirt";
}

/* A path that can be one; else NULL, and @path is freed. */
static char *
absolute(char *path)
{
    if (path != NULL && path[0] == '/')
        return path;
    g_free(path);
    return NULL;
}

/* Where libvirt puts variables for which the XML names no file. */
static char *
usual_nvram(const xmlNode *root, const xmlNode *loader, const xmlNode *nvram)
{
    g_autofree char *name = qm__walk_content(qm__walk_child(root, "name"));
    bool qcow2 = qm__walk_has(loader, "format", "qcow2") ||
                 qm__walk_has(nvram, "format", "qcow2");

    if (name == NULL || name[0] == '\0' || strchr(name, '/') != NULL)
        return NULL;
    return g_strdup_printf("%s/qemu/nvram/%s_VARS.%s", libvirt_dir(), name,
                           qcow2 ? "qcow2" : "fd");
}

/* From libvirt 12.1 on, the variables may be in a JSON file instead. */
static char *
find_varstore(const xmlNode *root, const xmlNode *varstore)
{
    g_autofree char *name = qm__walk_content(qm__walk_child(root, "name"));
    char *path = absolute(qm__walk_get(varstore, "path"));

    if (path != NULL || name == NULL || strchr(name, '/') != NULL)
        return path;
    return g_strdup_printf("%s/qemu/varstore/%s.json", libvirt_dir(), name);
}

static char *
find_nvram(const xmlNode *root)
{
    const xmlNode *os = qm__walk_child(root, "os");
    const xmlNode *loader = qm__walk_child(os, "loader");
    const xmlNode *nvram = qm__walk_child(os, "nvram");
    g_autofree char *type = qm__walk_get(nvram, "type");
    char *path;

    if (qm__walk_child(os, "varstore") != NULL)
        return find_varstore(root, qm__walk_child(os, "varstore"));
    if (os == NULL || qm__walk_has(loader, "stateless", "yes"))
        return NULL;
    if (type != NULL)
        return strcmp(type, "file") == 0
                   ? absolute(
                         qm__walk_get(qm__walk_child(nvram, "source"), "file"))
                   : NULL; /* a LUN: the same one for every host */
    path = absolute(qm__walk_content(nvram));
    if (path != NULL)
        return path;
    return nvram != NULL || qm__walk_has(os, "firmware", "efi") ||
                   (qm__walk_has(loader, "type", "pflash") &&
                    qm__walk_has(loader, "readonly", "yes"))
               ? usual_nvram(root, loader, nvram)
               : NULL;
}

static bool
is_x86(const xmlNode *root)
{
    g_autofree char *arch = qm__walk_get(
        qm__walk_child(qm__walk_child(root, "os"), "type"), "arch");

#if defined(__x86_64__) || defined(__i386__)
    if (arch == NULL) /* that of the host */
        return true;
#endif
    return g_strcmp0(arch, "x86_64") == 0 || g_strcmp0(arch, "i686") == 0;
}

/* TPM 1.2?  Where nothing is said, libvirt goes by the model. */
static bool
is_old(const xmlNode *root, const xmlNode *tpm, const xmlNode *backend)
{
    g_autofree char *version = qm__walk_get(backend, "version");
    g_autofree char *model = qm__walk_get(tpm, "model");

    if (version != NULL)
        return strcmp(version, "1.2") == 0;
    return (model == NULL || strcmp(model, "tpm-tis") == 0) && is_x86(root);
}

/* swtpm names its file after the version. */
static char *
find_tpm(const xmlNode *root)
{
    const xmlNode *tpm = qm__walk_child(qm__walk_child(root, "devices"), "tpm");
    const xmlNode *backend = qm__walk_child(tpm, "backend");
    const xmlNode *source = qm__walk_child(backend, "source");
    g_autofree char *text = qm__walk_content(qm__walk_child(root, "uuid"));
    g_autofree char *dir = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool old;

    if (backend == NULL || !qm__walk_has(backend, "type", "emulator") ||
        text == NULL || !qm__xml_uuid(text, uuid))
        return NULL;
    old = is_old(root, tpm, backend);
    if (source != NULL && !qm__walk_has(source, "type", "dir"))
        return NULL;
    if (source != NULL)
        dir = absolute(qm__walk_get(source, "path"));
    else
        dir = g_strdup_printf("%s/swtpm/%s/%s", libvirt_dir(),
                              QM_UUID_TEXT(uuid), old ? "tpm1.2" : "tpm2");
    return dir == NULL
               ? NULL
               : g_build_filename(
                     dir, old ? "tpm-00.permall" : "tpm2-00.permall", NULL);
}

bool
qm__firmware_parse(const char *xml, qm_firmware *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *root = qm__xml_open(xml, "the domain XML", &doc, error);

    if (root == NULL)
        return false;
    ret->nvram = find_nvram(root);
    ret->tpm = find_tpm(root);
    return true;
}

void
qm__firmware_clear(qm_firmware *f)
{
    g_clear_pointer(&f->nvram, g_free);
    g_clear_pointer(&f->tpm, g_free);
}
