/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The talk at a login.  We ask for the simplest session there is: digests only
 * if the target wants them, no error recovery, data in order, one R2T at a time
 * and no data before it but what goes with the command.  A target that insists
 * on more is told UNSUPPORTED.  Nothing is believed that is not within what we
 * offered.
 */
#include "config.h"
#include <stdlib.h>
#include <sys/random.h>
#include "base/fail.h"
#include "iscsi-text.h"

#define BURST_MIN     512u
#define BURST_OFFER   (1024 * 1024u)
#define DEFAULT_MAX   8192u /* data of a PDU, when the target does not say */
#define LENGTH_MAX    0xffffffu
#define CHALLENGE_MAX 1024u
#define HASH_MAX      32 /* bytes */

#define STAGE_SECURITY   0
#define STAGE_TERMS      1
#define STAGE_FULL       3
#define FLAGS(now, next) ((uint8_t) (QM_LOGIN_TRANSIT | (now) << 2 | (next)))
#define FLAGS_STAY(now)  ((uint8_t) ((now) << 2))

const qm_login_terms qm__login_default_terms = {.send_max = DEFAULT_MAX,
                                                .first_burst = 65536,
                                                .max_burst = 262144,
                                                .immediate = true};

void
qm__login_talk_init(qm_login_talk *talk, const qm_login_identity *identity)
{
    *talk =
        (qm_login_talk){.identity = identity, .terms = qm__login_default_terms};
}

/* --- texts --------------------------------------------------------------- */

static void
put(GByteArray *out, const char *key, const char *value)
{
    g_byte_array_append(out, (const uint8_t *) key, (guint) strlen(key));
    g_byte_array_append(out, (const uint8_t *) "=", 1);
    g_byte_array_append(out, (const uint8_t *) value,
                        (guint) strlen(value) + 1);
}

static void
put_number(GByteArray *out, const char *key, uint32_t value)
{
    g_autofree char *text = g_strdup_printf("%u", value);

    put(out, key, text);
}

const char *
qm__text_value(const char *text, size_t length, const char *key)
{
    size_t n = strlen(key);

    while (length > 0) {
        const char *end = memchr(text, '\0', length);
        size_t pair;

        if (end == NULL)
            return NULL;
        pair = (size_t) (end - text);
        if (pair > n && memcmp(text, key, n) == 0 && text[n] == '=')
            return text + n + 1;
        text += pair + 1;
        length -= pair + 1;
    }
    return NULL;
}

static bool
nonsense(const char *key, const char *value, GError **error)
{
    return qm__fail(error, QM_ERROR_INVALID,
                    "the target answers %s=%.64s, which is invalid", key,
                    value != NULL ? value : "(nothing)");
}

/* Leaves @ret as it is when the target says nothing. */
static bool
number(const char *text, size_t length, const char *key, uint32_t most,
       uint32_t *ret, GError **error)
{
    const char *value = qm__text_value(text, length, key);
    guint64 v;

    /* That is said of FirstBurstLength where no data may come unasked. */
    if (value == NULL || strcmp(value, "Irrelevant") == 0)
        return true;
    if (!g_ascii_string_to_unsigned(value, 10, BURST_MIN, LENGTH_MAX, &v, NULL))
        return nonsense(key, value, error);
    *ret = (uint32_t) MIN(v, most);
    return true;
}

/* --- CHAP ---------------------------------------------------------------- */

/* "0x…" or "0b…".  Returns NULL when it is neither. */
static uint8_t *
binary(const char *value, size_t *ret_length)
{
    size_t length = strlen(value);
    uint8_t *out;

    if (length < 4 || length > 2 + 2 * CHALLENGE_MAX || value[0] != '0')
        return NULL;
    if (value[1] == 'b' || value[1] == 'B')
        return g_base64_decode(value + 2, ret_length);
    if ((value[1] != 'x' && value[1] != 'X') || length % 2 != 0)
        return NULL;
    *ret_length = length / 2 - 1;
    out = g_malloc(*ret_length);
    for (size_t i = 0; i < *ret_length; i++) {
        int high = g_ascii_xdigit_value(value[2 + 2 * i]);
        int low = g_ascii_xdigit_value(value[3 + 2 * i]);

        if (high < 0 || low < 0) {
            g_free(out);
            return NULL;
        }
        out[i] = (uint8_t) (high << 4 | low);
    }
    return out;
}

/* By their numbers at IANA.  tgt calls SHA-1 by that of SHA-256: so MD5, which
 * both know, is offered first. */
static const struct {
    const char *number;
    GChecksumType type;
} hashes[] = {{"5", G_CHECKSUM_MD5}, {"7", G_CHECKSUM_SHA256}};
#define HASHES "5,7"

static void
put_binary(GByteArray *out, const char *key, const uint8_t *p, size_t length)
{
    g_autoptr(GString) text = g_string_new("0x");

    for (size_t i = 0; i < length; i++)
        g_string_append_printf(text, "%02x", p[i]);
    put(out, key, text->str);
}

/* @secret: a line of it.  Returns bytes of @ret, which has HASH_MAX. */
static size_t
respond(const qm_login_talk *talk, uint8_t id, const char *secret,
        const uint8_t *challenge, size_t length, uint8_t *ret)
{
    g_autoptr(GChecksum) hash = g_checksum_new(talk->hash);
    gsize n = HASH_MAX;

    g_checksum_update(hash, &id, 1);
    g_checksum_update(hash, (const guchar *) secret,
                      (gssize) strcspn(secret, "\n"));
    g_checksum_update(hash, challenge, (gssize) length);
    g_checksum_get_digest(hash, ret, &n);
    return n;
}

const char *
qm__login_target_secret(const qm_login_identity *identity)
{
    const char *line = strchr(identity->secret, '\n');

    return line != NULL && line[1] != '\0' && line[1] != '\n' ? line + 1 : NULL;
}

/* One secret for both would let the target answer with our own response. */
static bool
challenge_target(qm_login_talk *talk, GByteArray *out, GError **error)
{
    const char *ours = talk->identity->secret;
    const char *its = qm__login_target_secret(talk->identity);
    size_t length = strcspn(ours, "\n");

    if (its == NULL)
        return true;
    if (strcspn(its, "\n") == length && memcmp(ours, its, length) == 0)
        return qm__fail(error, QM_ERROR_INVALID,
                        "the target's CHAP secret has to differ from ours");
    if (getrandom(talk->challenge, QM_CHALLENGE, 0) != QM_CHALLENGE ||
        getrandom(&talk->challenge_id, 1, 0) != 1)
        return qm__fail(error, QM_ERROR_IO, "no random numbers");
    put_number(out, "CHAP_I", talk->challenge_id);
    put_binary(out, "CHAP_C", talk->challenge, QM_CHALLENGE);
    return true;
}

static bool
check_target(const qm_login_talk *talk, const char *text, size_t length,
             GError **error)
{
    const char *secret = qm__login_target_secret(talk->identity);
    const char *value = qm__text_value(text, length, "CHAP_R");
    g_autofree uint8_t *is = NULL;
    uint8_t expected[HASH_MAX];
    size_t n = 0, wanted;

    if (secret == NULL)
        return true;
    wanted = respond(talk, talk->challenge_id, secret, talk->challenge,
                     QM_CHALLENGE, expected);
    if (value != NULL)
        is = binary(value, &n);
    if (is != NULL && n == wanted && memcmp(is, expected, n) == 0)
        return true;
    return qm__fail(error, QM_ERROR_AUTH,
                    "mutual CHAP failed: the target's response is wrong");
}

static bool
take_hash(qm_login_talk *talk, const char *text, size_t length, GError **error)
{
    const char *number = qm__text_value(text, length, "CHAP_A");

    for (size_t i = 0; i < G_N_ELEMENTS(hashes); i++)
        if (number != NULL && strcmp(number, hashes[i].number) == 0) {
            talk->hash = hashes[i].type;
            return true;
        }
    return qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "the target supports CHAP with neither MD5 nor SHA-256");
}

static bool
answer_challenge(qm_login_talk *talk, const char *text, size_t length,
                 GByteArray *out, GError **error)
{
    const char *id = qm__text_value(text, length, "CHAP_I");
    const char *c = qm__text_value(text, length, "CHAP_C");
    g_autofree uint8_t *challenge = NULL;
    uint8_t response[HASH_MAX];
    size_t n = 0;
    guint64 i;

    if (!take_hash(talk, text, length, error))
        return false;
    if (id == NULL || !g_ascii_string_to_unsigned(id, 10, 0, 255, &i, NULL))
        return nonsense("CHAP_I", id, error);
    if (c == NULL || (challenge = binary(c, &n)) == NULL || n == 0)
        return nonsense("CHAP_C", c, error);
    put(out, "CHAP_N", talk->identity->user);
    put_binary(out, "CHAP_R", response,
               respond(talk, (uint8_t) i, talk->identity->secret, challenge, n,
                       response));
    return challenge_target(talk, out, error);
}

/* --- terms --------------------------------------------------------------- */

static void
offer_terms(GByteArray *out)
{
    put(out, "HeaderDigest", "None,CRC32C");
    put(out, "DataDigest", "None,CRC32C");
    put(out, "ErrorRecoveryLevel", "0");
    put(out, "InitialR2T", "Yes");
    put(out, "ImmediateData", "Yes");
    put_number(out, "MaxRecvDataSegmentLength", QM_DATA_MAX);
    put_number(out, "MaxBurstLength", BURST_OFFER);
    put_number(out, "FirstBurstLength", BURST_OFFER);
    put(out, "DefaultTime2Wait", "0");
    put(out, "DefaultTime2Retain", "0");
    put(out, "MaxConnections", "1");
    put(out, "MaxOutstandingR2T", "1");
    put(out, "DataPDUInOrder", "Yes");
    put(out, "DataSequenceInOrder", "Yes");
}

/* What must be as we asked for it. */
static bool
check_terms(const char *text, size_t length, GError **error)
{
    static const char *const wanted[][2] = {
        {"ErrorRecoveryLevel", "0"},    {"InitialR2T", "Yes"},
        {"DataPDUInOrder", "Yes"},      {"MaxConnections", "1"},
        {"DataSequenceInOrder", "Yes"}, {"MaxOutstandingR2T", "1"}};

    for (size_t i = 0; i < G_N_ELEMENTS(wanted); i++) {
        const char *is = qm__text_value(text, length, wanted[i][0]);

        if (is == NULL || strcmp(is, wanted[i][1]) == 0)
            continue;
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "the target requires %s=%.32s", wanted[i][0], is);
    }
    return true;
}

/* Leaves @ret as it is when the target says nothing. */
static bool
take_digest(const char *text, size_t length, const char *key, bool *ret,
            GError **error)
{
    const char *value = qm__text_value(text, length, key);

    if (value == NULL)
        return true;
    *ret = strcmp(value, "CRC32C") == 0;
    return *ret || strcmp(value, "None") == 0 || nonsense(key, value, error);
}

bool
qm__login_terms_update(qm_login_terms *t, const char *text, size_t length,
                       GError **error)
{
    const char *immediate = qm__text_value(text, length, "ImmediateData");

    if (!check_terms(text, length, error) ||
        !take_digest(text, length, "HeaderDigest", &t->header_digest, error) ||
        !take_digest(text, length, "DataDigest", &t->data_digest, error) ||
        !number(text, length, "MaxRecvDataSegmentLength", LENGTH_MAX,
                &t->send_max, error) ||
        !number(text, length, "MaxBurstLength", BURST_OFFER, &t->max_burst,
                error) ||
        !number(text, length, "FirstBurstLength", t->max_burst, &t->first_burst,
                error))
        return false;
    if (immediate != NULL)
        t->immediate = strcmp(immediate, "Yes") == 0;
    t->send_max &= ~3u; /* so that only the last PDU can need padding */
    return true;
}

uint32_t
qm__login_immediate(const qm_login_terms *terms)
{
    return terms->immediate ? MIN(terms->first_burst, terms->send_max) : 0;
}

static bool
is_declared(const char *key)
{
    static const char *const known[] = {
        "HeaderDigest",         "DataDigest",
        "ErrorRecoveryLevel",   "InitialR2T",
        "ImmediateData",        "MaxRecvDataSegmentLength",
        "MaxBurstLength",       "FirstBurstLength",
        "DefaultTime2Wait",     "DefaultTime2Retain",
        "MaxConnections",       "MaxOutstandingR2T",
        "DataPDUInOrder",       "DataSequenceInOrder",
        "TargetAlias",          "TargetAddress",
        "TargetPortalGroupTag", "AuthMethod",
    };

    for (size_t i = 0; i < G_N_ELEMENTS(known); i++)
        if (strcmp(key, known[i]) == 0)
            return true;
    return false;
}

/* A target may ask for more than we did; it has to get an answer. */
static void
answer_unknown(const char *text, size_t length, GByteArray *out)
{
    while (length > 0) {
        const char *end = memchr(text, '\0', length);
        const char *equals;
        size_t pair;

        if (end == NULL)
            return;
        pair = (size_t) (end - text);
        equals = memchr(text, '=', pair);
        if (equals != NULL && equals - text < 64) {
            g_autofree char *key = g_strndup(text, (size_t) (equals - text));
            bool is_answer = strcmp(equals + 1, "NotUnderstood") == 0 ||
                             strcmp(equals + 1, "Irrelevant") == 0;

            if (!is_answer && !is_declared(key))
                put(out, key, "NotUnderstood");
        }
        text += pair + 1;
        length -= pair + 1;
    }
}

/* --- steps --------------------------------------------------------------- */

static bool
go_to_terms(qm_login_talk *talk, GByteArray *out, uint8_t *ret_flags)
{
    offer_terms(out);
    talk->step = QM_LOGIN_TERMS;
    *ret_flags = FLAGS(STAGE_TERMS, STAGE_FULL);
    return true;
}

/* Without a user there is nothing to say in the security stage: who wants CHAP
 * refuses the login with a status.  LIO, offered AuthMethod=None, only closes
 * the connection. */
static void
begin(qm_login_talk *talk, GByteArray *out, uint8_t *ret_flags)
{
    put(out, "InitiatorName", talk->identity->initiator);
    put(out, "TargetName", talk->identity->target);
    put(out, "SessionType", "Normal");
    if (talk->identity->user == NULL) {
        (void) go_to_terms(talk, out, ret_flags); /* always true */
        return;
    }
    /* "None" is offered even for mutual CHAP, to get a clear answer. */
    put(out, "AuthMethod", "CHAP,None");
    talk->step = QM_LOGIN_METHOD;
    *ret_flags = FLAGS_STAY(STAGE_SECURITY);
}

static bool
choose_method(qm_login_talk *talk, const char *text, size_t length,
              bool transit, GByteArray *out, uint8_t *ret_flags, GError **error)
{
    const char *method = qm__text_value(text, length, "AuthMethod");

    if (method != NULL && strcmp(method, "CHAP") == 0 &&
        talk->identity->user != NULL && !transit) {
        put(out, "CHAP_A", HASHES);
        talk->step = QM_LOGIN_ALGORITHM;
        *ret_flags = FLAGS_STAY(STAGE_SECURITY);
        return true;
    }
    if (method != NULL && strcmp(method, "None") != 0)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "the target requires AuthMethod=%.32s", method);
    if (qm__login_target_secret(talk->identity) != NULL)
        return qm__fail(error, QM_ERROR_AUTH,
                        "mutual CHAP failed: the target skips authentication");
    if (transit)
        return go_to_terms(talk, out, ret_flags);
    *ret_flags = FLAGS(STAGE_SECURITY, STAGE_TERMS); /* nothing is left */
    return true;
}

bool
qm__login_talk_next(qm_login_talk *talk, const char *text, size_t length,
                    bool transit, GByteArray *out, uint8_t *ret_flags,
                    GError **error)
{
    switch (talk->step) {
    case QM_LOGIN_BEGIN:
        begin(talk, out, ret_flags);
        return true;
    case QM_LOGIN_METHOD:
        return choose_method(talk, text, length, transit, out, ret_flags,
                             error);
    case QM_LOGIN_ALGORITHM:
        talk->step = QM_LOGIN_ANSWERED;
        *ret_flags = FLAGS(STAGE_SECURITY, STAGE_TERMS);
        return answer_challenge(talk, text, length, out, error);
    case QM_LOGIN_ANSWERED:
        if (transit)
            return check_target(talk, text, length, error) &&
                   go_to_terms(talk, out, ret_flags);
        return qm__fail(error, QM_ERROR_AUTH,
                        "the target refuses the CHAP response");
    case QM_LOGIN_TERMS:
        if (!qm__login_terms_update(&talk->terms, text, length, error))
            return false;
        if (transit)
            talk->step = QM_LOGIN_DONE;
        else
            answer_unknown(text, length, out);
        *ret_flags = FLAGS(STAGE_TERMS, STAGE_FULL);
        return true;
    case QM_LOGIN_DONE:
        break;
    }
    return qm__fail(error, QM_ERROR_INTERNAL, "the login has ended");
}
