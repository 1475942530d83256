# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

check_PROGRAMS += tests/unit/resource_plan_test
TESTS += tests/unit/resource_plan_test
tests_unit_resource_plan_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/runtime_test
TESTS += tests/unit/runtime_test
tests_unit_runtime_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/agent_reply_test
TESTS += tests/unit/agent_reply_test
tests_unit_agent_reply_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/health_test
TESTS += tests/unit/health_test
tests_unit_health_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/link_state_test
TESTS += tests/unit/link_state_test
tests_unit_link_state_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/log_test
TESTS += tests/unit/log_test
tests_unit_log_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_options_test
TESTS += tests/unit/cli_options_test
tests_unit_cli_options_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_options_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/parse_values_test
TESTS += tests/unit/parse_values_test
tests_unit_parse_values_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_output_test
TESTS += tests/unit/cli_output_test
tests_unit_cli_output_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_output_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_moves_test
TESTS += tests/unit/cli_moves_test
tests_unit_cli_moves_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_moves_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_cli_moves_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__peer_next -Wl,--wrap=qm__peer_fd \
	-Wl,--wrap=qm__peer_lost

check_PROGRAMS += tests/unit/ops_registry_test
TESTS += tests/unit/ops_registry_test
tests_unit_ops_registry_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_interrupt_test
TESTS += tests/unit/cli_interrupt_test
tests_unit_cli_interrupt_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_cluster_calls_test
TESTS += tests/unit/cli_cluster_calls_test
tests_unit_cli_cluster_calls_test_LDADD = \
	src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_cli_cluster_calls_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=poll -Wl,--wrap=qm__placement_look \
	-Wl,--wrap=qm__cib_query -Wl,--wrap=qm__cib_graph \
	-Wl,--wrap=qm__cib_remove_all -Wl,--wrap=qm__cluster_await_news

check_PROGRAMS += tests/unit/cli_doctor_all_test
TESTS += tests/unit/cli_doctor_all_test
tests_unit_cli_doctor_all_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_for_now_test
TESTS += tests/unit/cli_for_now_test
tests_unit_cli_for_now_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_hardware_test
TESTS += tests/unit/cli_hardware_test
tests_unit_cli_hardware_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_hardware_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_protection_test
TESTS += tests/unit/cli_protection_test
tests_unit_cli_protection_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_protection_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/carrier_test
TESTS += tests/unit/carrier_test
tests_unit_carrier_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_ties_test
TESTS += tests/unit/cli_ties_test
tests_unit_cli_ties_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_ties_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/file_system_test
TESTS += tests/unit/file_system_test
tests_unit_file_system_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/engine_mount_test
TESTS += tests/unit/engine_mount_test
tests_unit_engine_mount_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_engine_mount_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__cib_load_without_vms -Wl,--wrap=qm__state_is_shared \
	-Wl,--wrap=qm__is_mounted

check_PROGRAMS += tests/unit/engine_blind_test
TESTS += tests/unit/engine_blind_test
tests_unit_engine_blind_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/lock_renewal_test
TESTS += tests/unit/lock_renewal_test
tests_unit_lock_renewal_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_lock_renewal_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__engine_uuid -Wl,--wrap=qm__cluster_quorate \
	-Wl,--wrap=qm__vault_acquired -Wl,--wrap=qm__fencing_right \
	-Wl,--wrap=qm__qemu_locks_find_lost -Wl,--wrap=qm__qemu_locks_renew \
	-Wl,--wrap=qm__vm_remote_disks -Wl,--wrap=qm__vm_get_state \
	-Wl,--wrap=qm__vm_wake -Wl,--wrap=qm__vm_suspend \
	-Wl,--wrap=qm__vm_resume -Wl,--wrap=qm__disks_all_gated

check_PROGRAMS += tests/unit/fencing_gate_test
TESTS += tests/unit/fencing_gate_test
tests_unit_fencing_gate_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_fencing_gate_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__engine_uuid -Wl,--wrap=qm__disk_is_direct \
	-Wl,--wrap=qm__gate_poll -Wl,--wrap=qm__gate_get_status \
	-Wl,--wrap=qm__gate_kill -Wl,--wrap=g_usleep

check_PROGRAMS += tests/unit/protect_resume_test
TESTS += tests/unit/protect_resume_test
tests_unit_protect_resume_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_protect_resume_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__resource_hold -Wl,--wrap=qm__resource_release_or_warn

check_PROGRAMS += tests/unit/engine_facts_test
TESTS += tests/unit/engine_facts_test
tests_unit_engine_facts_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_engine_facts_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__cluster_self

check_PROGRAMS += tests/unit/probe_test
TESTS += tests/unit/probe_test
tests_unit_probe_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_probe_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__vm_processes -Wl,--wrap=qm__cluster_publish_boot

check_PROGRAMS += tests/unit/cli_doctor_test
TESTS += tests/unit/cli_doctor_test
tests_unit_cli_doctor_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_doctor_host_test
TESTS += tests/unit/cli_doctor_host_test
tests_unit_cli_doctor_host_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_doctor_attached_test
TESTS += tests/unit/cli_doctor_attached_test
tests_unit_cli_doctor_attached_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_doctor_lvm_test
TESTS += tests/unit/cli_doctor_lvm_test
tests_unit_cli_doctor_lvm_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_doctor_nodes_test
TESTS += tests/unit/cli_doctor_nodes_test
tests_unit_cli_doctor_nodes_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/capacity_test
TESTS += tests/unit/capacity_test
tests_unit_capacity_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_outage_test
TESTS += tests/unit/cli_outage_test
tests_unit_cli_outage_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_outage_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/snapshots_test
TESTS += tests/unit/snapshots_test
tests_unit_snapshots_test_LDADD = $(tests_unit_cli_outage_test_LDADD)

check_PROGRAMS += tests/unit/cli_advice_test
TESTS += tests/unit/cli_advice_test
tests_unit_cli_advice_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_advice_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/lifecycle_total_test
TESTS += tests/unit/lifecycle_total_test
tests_unit_lifecycle_total_test_SOURCES = \
	tests/unit/lifecycle_total_test.c \
	tests/unit/lifecycle_combos.h \
	tests/unit/unit.h
tests_unit_lifecycle_total_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/lifecycle_invariants_test
TESTS += tests/unit/lifecycle_invariants_test
tests_unit_lifecycle_invariants_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/lifecycle_rows_test
TESTS += tests/unit/lifecycle_rows_test
tests_unit_lifecycle_rows_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cib_news_test
TESTS += tests/unit/cib_news_test
tests_unit_cib_news_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cluster_gone_test
TESTS += tests/unit/cluster_gone_test
tests_unit_cluster_gone_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/sbd_watchdog_test
TESTS += tests/unit/sbd_watchdog_test
tests_unit_sbd_watchdog_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cib_given_test
TESTS += tests/unit/cib_given_test
tests_unit_cib_given_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cluster_identity_test
TESTS += tests/unit/cluster_identity_test
tests_unit_cluster_identity_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cluster_parse_test
TESTS += tests/unit/cluster_parse_test
tests_unit_cluster_parse_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cluster_rest_test
TESTS += tests/unit/cluster_rest_test
tests_unit_cluster_rest_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/placement_parse_test
TESTS += tests/unit/placement_parse_test
tests_unit_placement_parse_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/balance_test
TESTS += tests/unit/balance_test
tests_unit_balance_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/bounded_test
TESTS += tests/unit/bounded_test
tests_unit_bounded_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/error_names_test
TESTS += tests/unit/error_names_test
tests_unit_error_names_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/first_number_test
TESTS += tests/unit/first_number_test
tests_unit_first_number_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/clock_deadline_test
TESTS += tests/unit/clock_deadline_test
tests_unit_clock_deadline_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/patience_test
TESTS += tests/unit/patience_test
tests_unit_patience_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/urgent_test
TESTS += tests/unit/urgent_test
tests_unit_urgent_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/timeouts_split_test
TESTS += tests/unit/timeouts_split_test
tests_unit_timeouts_split_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/pace_test
TESTS += tests/unit/pace_test
tests_unit_pace_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/converge_test
TESTS += tests/unit/converge_test
tests_unit_converge_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_crew_test
TESTS += tests/unit/image_crew_test
tests_unit_image_crew_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_codec_test
TESTS += tests/unit/image_codec_test
tests_unit_image_codec_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/job_codec_test
TESTS += tests/unit/job_codec_test
tests_unit_job_codec_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/copy_scheduler_test
TESTS += tests/unit/copy_scheduler_test
tests_unit_copy_scheduler_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/turn_test
TESTS += tests/unit/turn_test
tests_unit_turn_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/job_record_test
TESTS += tests/unit/job_record_test
tests_unit_job_record_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_job_record_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=poll \
	-Wl,--wrap=qm__engine_uuid

check_PROGRAMS += tests/unit/url_parse_test
TESTS += tests/unit/url_parse_test
tests_unit_url_parse_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/crc32c_vectors_test
TESTS += tests/unit/crc32c_vectors_test
tests_unit_crc32c_vectors_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/probe_history_test
TESTS += tests/unit/probe_history_test
tests_unit_probe_history_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=qm__library_call
tests_unit_probe_history_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/reconcile_decide_test
TESTS += tests/unit/reconcile_decide_test
tests_unit_reconcile_decide_test_SOURCES = \
	tests/unit/reconcile_decide_test.c src/node/reconcile/decide.c
tests_unit_reconcile_decide_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/storage_wait_test
TESTS += tests/unit/storage_wait_test
tests_unit_storage_wait_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/storage_word_test
TESTS += tests/unit/storage_word_test
tests_unit_storage_word_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/storage_attached_test
TESTS += tests/unit/storage_attached_test
tests_unit_storage_attached_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/readiness_test
TESTS += tests/unit/readiness_test
tests_unit_readiness_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/reason_test
TESTS += tests/unit/reason_test
tests_unit_reason_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/record_codec_test
TESTS += tests/unit/record_codec_test
tests_unit_record_codec_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/record_pick_test
TESTS += tests/unit/record_pick_test
tests_unit_record_pick_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_format_test
TESTS += tests/unit/vault_dir_format_test
tests_unit_vault_dir_format_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_record_test
TESTS += tests/unit/vault_dir_record_test
tests_unit_vault_dir_record_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/devices_test
TESTS += tests/unit/devices_test
tests_unit_devices_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/sources_test
TESTS += tests/unit/sources_test
tests_unit_sources_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/successors_test
TESTS += tests/unit/successors_test
tests_unit_successors_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/shared_paths_test
TESTS += tests/unit/shared_paths_test
tests_unit_shared_paths_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_shared_paths_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=qm__remote_mount

check_PROGRAMS += tests/unit/vault_part_test
TESTS += tests/unit/vault_part_test
tests_unit_vault_part_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/firmware_paths_test
TESTS += tests/unit/firmware_paths_test
tests_unit_firmware_paths_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/firmware_vault_test
TESTS += tests/unit/firmware_vault_test
tests_unit_firmware_vault_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_pack_test
TESTS += tests/unit/image_pack_test
tests_unit_image_pack_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_lock_test
TESTS += tests/unit/vault_dir_lock_test
tests_unit_vault_dir_lock_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_errors_test
TESTS += tests/unit/vault_dir_errors_test
tests_unit_vault_dir_errors_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_image_test
TESTS += tests/unit/vault_dir_image_test
tests_unit_vault_dir_image_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vault_dir_cache_test
TESTS += tests/unit/vault_dir_cache_test
tests_unit_vault_dir_cache_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_vault_dir_cache_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__share_pread -Wl,--wrap=qm__fs_revalidate_fd

check_PROGRAMS += tests/unit/definition_find_test
TESTS += tests/unit/definition_find_test
tests_unit_definition_find_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_nbd_proto_test
TESTS += tests/unit/gate_nbd_proto_test
tests_unit_gate_nbd_proto_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_nbd_proto_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_nbd_conn_test
TESTS += tests/unit/gate_nbd_conn_test
tests_unit_gate_nbd_conn_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_nbd_conn_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_virtqueue_test
TESTS += tests/unit/gate_virtqueue_test
tests_unit_gate_virtqueue_test_SOURCES = \
	tests/unit/gate_virtqueue_test.c \
	tests/unit/unit.h \
	tests/unit/vhost_fixture.h
tests_unit_gate_virtqueue_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_vhost_test
TESTS += tests/unit/gate_vhost_test
tests_unit_gate_vhost_test_SOURCES = \
	tests/unit/gate_vhost_test.c \
	tests/unit/unit.h \
	tests/unit/vhost_client.h \
	tests/unit/vhost_fixture.h
tests_unit_gate_vhost_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_chatter_test
TESTS += tests/unit/gate_chatter_test
tests_unit_gate_chatter_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_chatter_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_states_test
TESTS += tests/unit/gate_states_test
tests_unit_gate_states_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_states_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_finish_test
TESTS += tests/unit/image_finish_test
tests_unit_image_finish_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_image_finish_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=fsync,--wrap=qm__session_poll

check_PROGRAMS += tests/unit/share_test
TESTS += tests/unit/share_test
tests_unit_share_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_right_test
TESTS += tests/unit/gate_right_test
tests_unit_gate_right_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_right_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_settings_test
TESTS += tests/unit/gate_settings_test
tests_unit_gate_settings_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_settings_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/schedule_parse_test
TESTS += tests/unit/schedule_parse_test
tests_unit_schedule_parse_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
check_PROGRAMS += tests/unit/scratch_test
TESTS += tests/unit/scratch_test
tests_unit_scratch_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/secrets_wiped_test
TESTS += tests/unit/secrets_wiped_test
tests_unit_secrets_wiped_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_secrets_wiped_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_queue_test
TESTS += tests/unit/gate_queue_test
tests_unit_gate_queue_test_SOURCES = \
	tests/unit/gate_queue_test.c \
	tests/unit/gate_fixture.h \
	tests/unit/unit.h
tests_unit_gate_queue_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_queue_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)
tests_unit_gate_queue_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=qm__lun_submit

check_PROGRAMS += tests/unit/gate_serve_test
TESTS += tests/unit/gate_serve_test
tests_unit_gate_serve_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)/src/gate
tests_unit_gate_serve_test_LDADD = \
	src/gate/libqmgate.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/iscsi_text_test
TESTS += tests/unit/iscsi_text_test
tests_unit_iscsi_text_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/gate_unflushed_test
TESTS += tests/unit/gate_unflushed_test
tests_unit_gate_unflushed_test_SOURCES = \
	tests/unit/gate_unflushed_test.c \
	tests/unit/gate_fixture.h \
	tests/unit/unit.h
tests_unit_gate_unflushed_test_CPPFLAGS = $(AM_CPPFLAGS) \
	-I$(top_srcdir)/src/gate
tests_unit_gate_unflushed_test_LDADD = src/gate/libqmgate.la $(CMOCKA_LIBS)
tests_unit_gate_unflushed_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__lun_submit -Wl,--wrap=qm__lun_loss \
	-Wl,--wrap=qm__lun_set_loss

check_PROGRAMS += tests/unit/domxml_parse_test
TESTS += tests/unit/domxml_parse_test
tests_unit_domxml_parse_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cli_virtual_domain_test
TESTS += tests/unit/cli_virtual_domain_test
tests_unit_cli_virtual_domain_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_cli_virtual_domain_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/node_state_test
TESTS += tests/unit/node_state_test
tests_unit_node_state_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/domxml_text_test
TESTS += tests/unit/domxml_text_test
tests_unit_domxml_text_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/stream_head_test
TESTS += tests/unit/stream_head_test
tests_unit_stream_head_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/domxml_gates_test
TESTS += tests/unit/domxml_gates_test
tests_unit_domxml_gates_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/domxml_queues_test
TESTS += tests/unit/domxml_queues_test
tests_unit_domxml_queues_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/stream_fifo_test
TESTS += tests/unit/stream_fifo_test
tests_unit_stream_fifo_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vm_call_test
TESTS += tests/unit/vm_call_test
tests_unit_vm_call_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_vm_call_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=virConnectOpen

check_PROGRAMS += tests/unit/vm_crash_test
TESTS += tests/unit/vm_crash_test
tests_unit_vm_crash_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/disk_stand_in_test
TESTS += tests/unit/disk_stand_in_test
tests_unit_disk_stand_in_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/disk_label_test
TESTS += tests/unit/disk_label_test
tests_unit_disk_label_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vm_orphans_test
TESTS += tests/unit/vm_orphans_test
tests_unit_vm_orphans_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_chunk_test
TESTS += tests/unit/image_chunk_test
tests_unit_image_chunk_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

image_test_sources = \
	tests/unit/fake_store.c \
	tests/unit/fake_store.h \
	tests/unit/image_fixture.h \
	$(NULL)

check_PROGRAMS += tests/unit/image_roundtrip_test
TESTS += tests/unit/image_roundtrip_test
tests_unit_image_roundtrip_test_SOURCES = \
	tests/unit/image_roundtrip_test.c $(image_test_sources)
tests_unit_image_roundtrip_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_follow_test
TESTS += tests/unit/image_follow_test
tests_unit_image_follow_test_SOURCES = \
	tests/unit/image_follow_test.c $(image_test_sources)
tests_unit_image_follow_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_xml_test
TESTS += tests/unit/image_xml_test
tests_unit_image_xml_test_SOURCES = \
	tests/unit/image_xml_test.c $(image_test_sources)
tests_unit_image_xml_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_crypt_test
TESTS += tests/unit/image_crypt_test
tests_unit_image_crypt_test_SOURCES = \
	tests/unit/image_crypt_test.c $(image_test_sources)
tests_unit_image_crypt_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_damage_test
TESTS += tests/unit/image_damage_test
tests_unit_image_damage_test_SOURCES = \
	tests/unit/image_damage_test.c $(image_test_sources)
tests_unit_image_damage_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/image_failure_test
TESTS += tests/unit/image_failure_test
tests_unit_image_failure_test_SOURCES = \
	tests/unit/image_failure_test.c $(image_test_sources)
tests_unit_image_failure_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/agent_params_test
TESTS += tests/unit/agent_params_test
tests_unit_agent_params_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_agent_params_test_LDADD = \
	resource-agents/libqmagent.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/agent_metadata_test
TESTS += tests/unit/agent_metadata_test
tests_unit_agent_metadata_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_agent_metadata_test_LDADD = \
	resource-agents/libqmagent.la $(LIBXML_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/agent_codes_test
TESTS += tests/unit/agent_codes_test
tests_unit_agent_codes_test_CPPFLAGS = $(AM_CPPFLAGS) -I$(top_srcdir)
tests_unit_agent_codes_test_LDADD = \
	resource-agents/libqmagent.la $(CMOCKA_LIBS)

# The lifecycle table as a document and a graph, kept in doc/.
check_PROGRAMS += tests/unit/lifecycle-doc
tests_unit_lifecycle_doc_SOURCES = tests/unit/lifecycle-doc.c
tests_unit_lifecycle_doc_LDADD = src/libqmcore.la

check_PROGRAMS += tests/unit/stop_table_test
TESTS += tests/unit/stop_table_test
tests_unit_stop_table_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/stop-table-doc
tests_unit_stop_table_doc_LDADD = src/libqmcore.la

check_PROGRAMS += tests/unit/job-table-doc
tests_unit_job_table_doc_LDADD = src/libqmcore.la

.PHONY: update-lifecycle-doc
update-lifecycle-doc: tests/unit/lifecycle-doc
	tests/unit/lifecycle-doc md >$(srcdir)/doc/internals/lifecycle.md
	tests/unit/lifecycle-doc dot >$(srcdir)/doc/internals/lifecycle.dot

check_PROGRAMS += tests/unit/disk_note_test
TESTS += tests/unit/disk_note_test
tests_unit_disk_note_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/lun_sense_test
TESTS += tests/unit/lun_sense_test
tests_unit_lun_sense_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/lun_limits_test
TESTS += tests/unit/lun_limits_test
tests_unit_lun_limits_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/lun_unmap_test
TESTS += tests/unit/lun_unmap_test
tests_unit_lun_unmap_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/lun_lanes_test
TESTS += tests/unit/lun_lanes_test
tests_unit_lun_lanes_test_SOURCES = \
	tests/unit/lun_lanes_test.c \
	tests/unit/fake_lun.h \
	$(image_test_sources)
tests_unit_lun_lanes_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/vault_lun_image_test
TESTS += tests/unit/vault_lun_image_test
tests_unit_vault_lun_image_test_SOURCES = \
	tests/unit/vault_lun_image_test.c \
	tests/unit/fake_lun.h
tests_unit_vault_lun_image_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)

check_PROGRAMS += tests/unit/references_test
TESTS += tests/unit/references_test
tests_unit_references_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/reservation_key_test
TESTS += tests/unit/reservation_key_test
tests_unit_reservation_key_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/reservation_test
TESTS += tests/unit/reservation_test
tests_unit_reservation_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS) $(LIBISCSI_LIBS)
tests_unit_reservation_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__lun_open_path

check_PROGRAMS += tests/unit/vault_format_codec_test
TESTS += tests/unit/vault_format_codec_test
tests_unit_vault_format_codec_test_LDADD = \
	src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/iscsi_wire_test
TESTS += tests/unit/iscsi_wire_test
tests_unit_iscsi_wire_test_SOURCES = \
	tests/unit/iscsi_wire_test.c \
	tests/unit/wire_fixture.h \
	tests/unit/unit.h
tests_unit_iscsi_wire_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/eligible_test
TESTS += tests/unit/eligible_test
tests_unit_eligible_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/needs_copy_test
TESTS += tests/unit/needs_copy_test
tests_unit_needs_copy_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/verdict_test
TESTS += tests/unit/verdict_test
tests_unit_verdict_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cpu_check_test
TESTS += tests/unit/cpu_check_test
tests_unit_cpu_check_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cpu_test
TESTS += tests/unit/cpu_test
tests_unit_cpu_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/fit_test
TESTS += tests/unit/fit_test
tests_unit_fit_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/domain_origin_test
TESTS += tests/unit/domain_origin_test
tests_unit_domain_origin_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/netmap_test
TESTS += tests/unit/netmap_test
tests_unit_netmap_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/spawn_test
TESTS += tests/unit/spawn_test
tests_unit_spawn_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/spread_test
TESTS += tests/unit/spread_test
tests_unit_spread_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

# Of quickmigd, which is a program.
check_PROGRAMS += tests/unit/survey_test
TESTS += tests/unit/survey_test
tests_unit_survey_test_SOURCES = \
	tests/unit/survey_test.c \
	src/node/definitions.c \
	src/node/metrics.c \
	src/node/survey-past.c \
	src/node/survey-devices.c \
	src/node/survey-files.c \
	src/node/survey-read.c
tests_unit_survey_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/storage_told_test
TESTS += tests/unit/storage_told_test
tests_unit_storage_told_test_SOURCES = \
	tests/unit/storage_told_test.c \
	src/node/reconcile/attributes.c \
	src/node/storage.c
tests_unit_storage_told_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/rating_test
TESTS += tests/unit/rating_test
tests_unit_rating_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/paths_test
TESTS += tests/unit/paths_test
tests_unit_paths_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/who_runs_test
TESTS += tests/unit/who_runs_test
tests_unit_who_runs_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/travel_xml_test
TESTS += tests/unit/travel_xml_test
tests_unit_travel_xml_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/import_xml_test
TESTS += tests/unit/import_xml_test
tests_unit_import_xml_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/send_merge_test
TESTS += tests/unit/send_merge_test
tests_unit_send_merge_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_send_merge_test_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=qm__spawn

check_PROGRAMS += tests/unit/send_cluster_test
TESTS += tests/unit/send_cluster_test
tests_unit_send_cluster_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_send_cluster_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__cib_load -Wl,--wrap=qm__cluster_open \
	-Wl,--wrap=qm__vm_ref_find

check_PROGRAMS += tests/unit/send_note_test
TESTS += tests/unit/send_note_test
tests_unit_send_note_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/disk_fingerprint_test
TESTS += tests/unit/disk_fingerprint_test
tests_unit_disk_fingerprint_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/ownership_test
TESTS += tests/unit/ownership_test
tests_unit_ownership_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vm_states_test
TESTS += tests/unit/vm_states_test
tests_unit_vm_states_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/qemu_log_test
TESTS += tests/unit/qemu_log_test
tests_unit_qemu_log_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/doctor_selinux_test
TESTS += tests/unit/doctor_selinux_test
tests_unit_doctor_selinux_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cib_read_test
TESTS += tests/unit/cib_read_test
tests_unit_cib_read_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/stop_request_test
TESTS += tests/unit/stop_request_test
tests_unit_stop_request_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/send_destroy_test
TESTS += tests/unit/send_destroy_test
tests_unit_send_destroy_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_send_destroy_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=virDomainDestroy,--wrap=virGetLastErrorCode

check_PROGRAMS += tests/unit/send_header_test
TESTS += tests/unit/send_header_test
tests_unit_send_header_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/cause_test
TESTS += tests/unit/cause_test
tests_unit_cause_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/switchover_test
TESTS += tests/unit/switchover_test
tests_unit_switchover_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/throttle_plan_test
TESTS += tests/unit/throttle_plan_test
tests_unit_throttle_plan_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/migration_params_test
TESTS += tests/unit/migration_params_test
tests_unit_migration_params_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/vd_params_test
TESTS += tests/unit/vd_params_test
tests_unit_vd_params_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/monitor_scripts_test
TESTS += tests/unit/monitor_scripts_test
tests_unit_monitor_scripts_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/pool_test
TESTS += tests/unit/pool_test
tests_unit_pool_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/nfs_takeover_test
TESTS += tests/unit/nfs_takeover_test
tests_unit_nfs_takeover_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)
tests_unit_nfs_takeover_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__cib_load_without_vms,--wrap=qm__fencing_histories \
	-Wl,--wrap=qm__cluster_node,--wrap=qm__cluster_quorate \
	-Wl,--wrap=qm__cluster_is_member,--wrap=qm__cluster_lag \
	-Wl,--wrap=qm__nfs_connect,--wrap=qm__nfs_has_lease \
	-Wl,--wrap=qm__nfs_end_lease

check_PROGRAMS += tests/unit/remote_test
TESTS += tests/unit/remote_test
tests_unit_remote_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/backup_cluster_test
TESTS += tests/unit/backup_cluster_test
tests_unit_backup_cluster_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/draft_commit_test
TESTS += tests/unit/draft_commit_test
tests_unit_draft_commit_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/backup_test
TESTS += tests/unit/backup_test
tests_unit_backup_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/send_way_test
TESTS += tests/unit/send_way_test
tests_unit_send_way_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_send_way_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=virDomainGetSecurityLabel,--wrap=qm__vm_check_live

check_PROGRAMS += tests/unit/events_test
TESTS += tests/unit/events_test
tests_unit_events_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/reporter_backups_test
TESTS += tests/unit/reporter_backups_test
tests_unit_reporter_backups_test_SOURCES = tests/unit/reporter_backups_test.c \
	src/node/reporter/inspect-storage.c src/node/reporter/inspection.c
tests_unit_reporter_backups_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
tests_unit_reporter_backups_test_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=qm__cib_load,--wrap=qm__vm_reports_all,--wrap=qm__vm_reports_read
