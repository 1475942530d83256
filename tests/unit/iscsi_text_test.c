/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is said at a login, and what is agreed on.
 */
#include "config.h"
#include <string.h>
#include "storage/iscsi/iscsi-text.h"
#include "unit.h"

#define SECURITY_STAYS 0x00
#define TERMS_TO_FULL  0x87 /* transit, from stage 1 to 3 */

static void
next(qm_login_talk *t, const char *text, size_t length, bool transit,
     GByteArray *out, uint8_t *ret_flags)
{
    g_byte_array_set_size(out, 0);
    CHECK_OK(
        qm__login_talk_next(t, text, length, transit, out, ret_flags, &err));
}

static const char *
said(const GByteArray *out, const char *key)
{
    return qm__text_value((const char *) out->data, out->len, key);
}

/* LIO closes the connection when it is offered AuthMethod=None alone. */
static void
no_word_about_authentication_without_a_user(void **state)
{
    static const char answer[] = "ImmediateData=No\0"
                                 "MaxBurstLength=262144\0"
                                 "FirstBurstLength=Irrelevant\0"
                                 "MaxRecvDataSegmentLength=65536";
    const qm_login_identity identity = {.initiator = "iqn.x:a",
                                        .target = "iqn.x:b"};
    g_autoptr(GByteArray) out = g_byte_array_new();
    qm_login_talk t;
    uint8_t flags;

    qm__login_talk_init(&t, &identity);
    next(&t, NULL, 0, false, out, &flags);
    assert_null(said(out, "AuthMethod"));
    assert_string_equal(said(out, "InitiatorName"), "iqn.x:a");
    assert_string_equal(said(out, "HeaderDigest"), "None,CRC32C");
    assert_int_equal(flags, TERMS_TO_FULL);
    next(&t, answer, sizeof answer, true, out, &flags);
    assert_int_equal(t.step, QM_LOGIN_DONE);
    assert_false(t.terms.immediate);
    assert_int_equal(t.terms.max_burst, 262144);
    assert_int_equal(t.terms.send_max, 65536);
    assert_false(t.terms.header_digest || t.terms.data_digest);
}

static void
digests_if_the_target_wants_them(void **state)
{
    static const char answer[] = "HeaderDigest=None\0DataDigest=CRC32C";
    static const char nonsense[] = "HeaderDigest=MD5";
    const qm_login_identity identity = {.initiator = "iqn.x:a",
                                        .target = "iqn.x:b"};
    g_autoptr(GByteArray) out = g_byte_array_new();
    qm_login_talk t;
    uint8_t flags;

    qm__login_talk_init(&t, &identity);
    next(&t, NULL, 0, false, out, &flags);
    next(&t, answer, sizeof answer, true, out, &flags);
    assert_true(t.terms.data_digest && !t.terms.header_digest);
    qm__login_talk_init(&t, &identity);
    next(&t, NULL, 0, false, out, &flags);
    CHECK_FAILS(qm__login_talk_next(&t, nonsense, sizeof nonsense, true, out,
                                    &flags, &err),
                QM_ERROR_INVALID);
}

static void
a_user_offers_chap(void **state)
{
    const qm_login_identity identity = {.initiator = "iqn.x:a",
                                        .target = "iqn.x:b",
                                        .user = "joe",
                                        .secret = "open-sesame-12"};
    g_autoptr(GByteArray) out = g_byte_array_new();
    qm_login_talk t;
    uint8_t flags;

    qm__login_talk_init(&t, &identity);
    next(&t, NULL, 0, false, out, &flags);
    assert_string_equal(said(out, "AuthMethod"), "CHAP,None");
    assert_null(said(out, "HeaderDigest"));
    assert_int_equal(flags, SECURITY_STAYS);
}

#define CHALLENGE "CHAP_I=7\0CHAP_C=0x000102030405060708090a0b0c0d0e0f"

/* Up to our response, to a target that wants this hash. */
static void
respond(qm_login_talk *t, const qm_login_identity *identity, bool sha,
        GByteArray *out)
{
    static const char method[] = "AuthMethod=CHAP";
    static const char five[] = "CHAP_A=5\0" CHALLENGE;
    static const char seven[] = "CHAP_A=7\0" CHALLENGE;
    uint8_t flags;

    qm__login_talk_init(t, identity);
    next(t, NULL, 0, false, out, &flags);
    next(t, method, sizeof method, false, out, &flags);
    assert_string_equal(said(out, "CHAP_A"), "5,7");
    next(t, sha ? seven : five, sizeof five, false, out, &flags);
    assert_string_equal(said(out, "CHAP_N"), "joe");
}

static void
responses(void **state)
{
    const qm_login_identity identity = {.initiator = "iqn.x:a",
                                        .target = "iqn.x:b",
                                        .user = "joe",
                                        .secret = "open-sesame-12"};
    g_autoptr(GByteArray) out = g_byte_array_new();
    qm_login_talk t;

    respond(&t, &identity, false, out);
    assert_string_equal(said(out, "CHAP_R"),
                        "0x78dbdd4f199fdc6fa765e3eb92376a95");
    assert_null(said(out, "CHAP_C"));
    respond(&t, &identity, true, out);
    assert_string_equal(said(out, "CHAP_R"),
                        "0x236f99c23f8d1e98115c425b7deee0ff"
                        "5b03188f3a3a7cbaa0dde1a81e4516d3");
}

/* What a target with this secret answers to our challenge. */
static char *
proof(const GByteArray *out, const char *secret)
{
    g_autoptr(GChecksum) md5 = g_checksum_new(G_CHECKSUM_MD5);
    const char *c = said(out, "CHAP_C");
    uint8_t byte = (uint8_t) g_ascii_strtoull(said(out, "CHAP_I"), NULL, 10);

    g_checksum_update(md5, &byte, 1);
    g_checksum_update(md5, (const guchar *) secret, (gssize) strlen(secret));
    assert_int_equal(strlen(c), 2 + 2 * QM_CHALLENGE);
    for (c += 2; *c != '\0'; c += 2) {
        byte = (uint8_t) (g_ascii_xdigit_value(c[0]) << 4 |
                          g_ascii_xdigit_value(c[1]));
        g_checksum_update(md5, &byte, 1);
    }
    return g_strdup_printf("CHAP_N=target\nCHAP_R=0x%s",
                           g_checksum_get_string(md5));
}

/* The second line of the secret: only the true target knows it. */
static void
the_target_proves_itself(void **state)
{
    static const char none[] = "CHAP_N=target";
    qm_login_identity identity = {.initiator = "iqn.x:a",
                                  .target = "iqn.x:b",
                                  .user = "joe",
                                  .secret = "open-sesame-12\nit-is-me-12"};
    g_autoptr(GByteArray) out = g_byte_array_new();
    g_autofree char *right = NULL, *wrong = NULL;
    qm_login_talk t;
    uint8_t flags;
    GError *why = NULL;

    respond(&t, &identity, false, out);
    assert_string_equal(said(out, "CHAP_R"),
                        "0x78dbdd4f199fdc6fa765e3eb92376a95");
    right = proof(out, "it-is-me-12");
    g_strdelimit(right, "\n", '\0');
    next(&t, right, strlen(none) + strlen(right + strlen(none) + 1) + 2, true,
         out, &flags);
    assert_int_equal(t.step, QM_LOGIN_TERMS);
    respond(&t, &identity, false, out);
    wrong = proof(out, "it-is-me-13");
    g_strdelimit(wrong, "\n", '\0');
    CHECK_FAILS(
        qm__login_talk_next(&t, wrong,
                            strlen(none) + strlen(wrong + strlen(none) + 1) + 2,
                            true, out, &flags, &err),
        QM_ERROR_AUTH);
    respond(&t, &identity, false, out);
    CHECK_FAILS(
        qm__login_talk_next(&t, none, sizeof none, true, out, &flags, &err),
        QM_ERROR_AUTH);
    identity.secret = "same\nsame"; /* it could give us our own response */
    qm__login_talk_init(&t, &identity);
    t.step = QM_LOGIN_ALGORITHM;
    assert_false(qm__login_talk_next(&t, "CHAP_A=5\0" CHALLENGE,
                                     sizeof "CHAP_A=5\0" CHALLENGE, false, out,
                                     &flags, &why));
    assert_non_null(strstr(why->message, "differ"));
    g_error_free(why);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_word_about_authentication_without_a_user),
        cmocka_unit_test(digests_if_the_target_wants_them),
        cmocka_unit_test(a_user_offers_chap),
        cmocka_unit_test(responses),
        cmocka_unit_test(the_target_proves_itself),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
