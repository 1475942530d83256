/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt compares by its own list of CPU models, whose entries need not be
 * what QEMU makes of the same names.  So QEMU's word that a model is usable
 * here, which the domain capabilities pass on, counts for more.
 */
#include "config.h"
#include <string.h>
#include "base/xml-query.h"
#include "cpu-check.h"
#include "domxml-internal.h"

void
qm__cpu_problem_free(qm_cpu_problem *problem)
{
    if (problem == NULL)
        return;
    g_free(problem->text);
    g_free(problem);
}

qm_cpu_check
qm__cpu_check_of(const xmlNode *cpu, const char *type)
{
    g_autofree char *check = qm__walk_get(cpu, "check");

    if (g_strcmp0(check, "none") == 0)
        return QM_CPU_CHECK_NONE;
    if (g_strcmp0(check, "full") == 0)
        return QM_CPU_CHECK_FULL;
    /* Unsaid: libvirt compares nothing for QEMU's emulator. */
    return check == NULL && g_strcmp0(type, "qemu") == 0 ? QM_CPU_CHECK_NONE
                                                         : QM_CPU_CHECK_PARTIAL;
}

/* --- QEMU's opinion ------------------------------------------------------ */

typedef enum {
    NOT_TOLD, /* there is no list */
    ABSENT,   /* libvirt or QEMU does not know the model */
    UNUSABLE, /* or nobody knows */
    USABLE,
} opinion;

xmlNode *
qm__cpu_mode(xmlNode *root, const char *name)
{
    QM_EACH_ELEMENT (n, root, "mode")
        if (qm__walk_has(n, "name", name) &&
            qm__walk_has(n, "supported", "yes"))
            return n;
    return NULL;
}

static opinion
ask(const char *capabilities, const char *model)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *mode;

    if (capabilities == NULL ||
        !qm__walk_parse(capabilities, "libvirt's domain capabilities", &doc,
                        NULL))
        return NOT_TOLD;
    mode = qm__cpu_mode(xmlDocGetRootElement(doc), "custom");
    if (mode == NULL)
        return NOT_TOLD;
    QM_EACH_CHILD (n, mode, "model") {
        g_autofree char *name = qm__walk_content(n);

        if (g_strcmp0(name, model) == 0)
            return qm__walk_has(n, "usable", "yes") ? USABLE : UNUSABLE;
    }
    return ABSENT;
}

/* @ret_plain: it asks for no feature on top of its model. */
static char *
read_model(const char *cpu, bool *ret_plain)
{
    g_autofree char *feature =
        qm__xml_query(cpu, "/*[model]/feature[not(@policy='disable')]");

    *ret_plain = feature == NULL;
    return qm__xml_query(cpu, "/*/model");
}

/* --- the judgement ------------------------------------------------------- */

static qm_cpu_problem *
problem(const char *text, bool certain)
{
    qm_cpu_problem *p = g_new0(qm_cpu_problem, 1);

    p->text = g_strdup(text);
    p->certain = certain;
    return p;
}

/* A model that libvirt does not know it refuses, whatever it checks. */
static qm_cpu_problem *
judge_unknown(opinion o, qm_cpu_check check, const char *text)
{
    if (o == NOT_TOLD || check == QM_CPU_CHECK_MOVE)
        return NULL; /* another libvirt may have other names for it */
    return problem(text, o == ABSENT);
}

qm_cpu_problem *
qm__cpu_judge(const char *cpu, qm_cpu_check check, const qm_cpu_answer *answer)
{
    bool plain;
    g_autofree char *model = read_model(cpu, &plain);
    opinion o = model != NULL ? ask(answer->capabilities, model) : NOT_TOLD;

    if (answer->unknown)
        return judge_unknown(o, check, answer->text);
    if (check == QM_CPU_CHECK_NONE || (plain && o == USABLE))
        return NULL;
    if (check != QM_CPU_CHECK_PARTIAL)
        return problem(answer->text, false);
    /* At a start QEMU's view and the host's own are taken together. */
    return answer->by_host ? NULL : problem(answer->text, true);
}

qm_cpu_problem *
qm__cpu_judge_accepted(const char *cpu, const char *capabilities)
{
    bool plain;
    g_autofree char *model = read_model(cpu, &plain);
    g_autofree char *text = NULL;

    if (model == NULL || ask(capabilities, model) != ABSENT)
        return NULL;
    text = g_strdup_printf("libvirt does not know the CPU model %s", model);
    return problem(text, true);
}
