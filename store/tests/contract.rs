//! The contract of all stores: one suite of functions over `dyn Store`, run for each implementation.
//!
//! * [`stores`]: creates the stores;
//! * [`check`]: checks a log's invariants from its rows;
//! * [`log`], [`owner`], [`retention`], [`erasure`], [`reader`], [`members`], [`accounts`], [`emails`], [`people`], [`strangers`], [`threads`], [`files`], [`copying`],
//!   [`counts`], [`derived`], [`documents`], [`ownership`], [`marks`], [`notifications`], [`preferences`], [`updates`], [`inventory`], [`traces`]: the tests;
//! * [`rivals`]: two owners on a log with [`faults`]; [`lease`]: what only the CQL store has.
//!
//! The CQL store runs against a database with ScyllaDB's rules, and each of its prepared statements has to pass these.
//!
//! To add a database, write a function like [`stores::memory`] and add it at the end of this file.

mod accounts;
mod check;
mod copying;
mod counts;
mod current;
mod derived;
mod documents;
mod emails;
mod erasure;
mod faults;
mod files;
mod inventory;
mod lagging;
mod large_rooms;
mod lease;
mod log;
mod marks;
mod members;
mod notifications;
mod owner;
mod ownership;
mod people;
mod preferences;
mod reader;
mod retention;
mod rivals;
mod stores;
mod strangers;
mod threads;
mod timeline;
mod traces;
mod updates;

/// Creates a test for each function, with a store of its own. With `start_paused`, timers elapse at once.
macro_rules! cases {
    ($open:path, $paused:tt; $($area:ident { $($case:ident),+ $(,)? })+) => {
        $(mod $area {
            $(#[tokio::test(start_paused = $paused)]
            async fn $case() {
                $case::run_once().await;
            }

            pub(super) mod $case {
                pub(in crate::contract) async fn run_once() {
                    static PASSED: tokio::sync::OnceCell<()> = tokio::sync::OnceCell::const_new();
                    let run = async || {
                        let home = $open().await;
                        crate::contract::$area::$case(home.store()).await;
                    };
                    PASSED.get_or_init(run).await;
                }
            })+
        })+

        /// Runs the tests that have not passed in this process yet.
        #[allow(dead_code, reason = "only the CQL store has statements to count")]
        pub(super) async fn run_remaining() {
            let cases: &[fn() -> futures_util::future::LocalBoxFuture<'static, ()>] =
                &[$($(|| Box::pin($area::$case::run_once())),+),+];
            for case in cases {
                case().await;
            }
        }
    };
}

/// All tests for one kind of store.
macro_rules! suite {
    ($open:path, start_paused = $paused:tt) => {
        cases! { $open, $paused;
            log {
                a_bucket_is_made_once,
                a_take_over_needs_the_epoch_and_where_given_the_last_row,
                an_append_needs_the_epoch_and_the_last_row,
                a_refused_append_leaves_nothing_derived,
                late_copies_of_old_requests_change_nothing,
                ranges_are_bounded_on_both_sides,
                rows_come_back_as_they_were_written,
                heads_come_in_the_order_of_the_rooms,
                marks_only_move_forward,
                marks_that_expire_are_found_but_neither_listed_nor_copied,
                the_newest_bucket_is_found_from_any_hint,
            }
            owner {
                the_first_claim_makes_the_room,
                a_later_claim_fences_the_earlier_owner,
                a_claim_recovers_the_newest_rows_and_marks,
                a_full_bucket_rolls_over,
                a_claim_on_a_full_bucket_makes_the_next,
                an_owner_is_confirmed_until_another_one_has_claimed_the_room,
                a_full_bucket_that_was_handed_over_is_claimed_anew,
                member_seq_follows_membership_and_room_entries,
                a_batch_that_does_not_fit_is_broken_and_writes_nothing,
                sending_an_append_again_changes_nothing,
                a_room_is_handed_over_in_one_step,
                a_room_that_moved_on_is_not_handed_over,
            }
            counts {
                messages_are_counted_up_to_any_entry,
                rows_of_the_first_release_count_as_messages,
                deleted_messages_behind_the_mark_are_not_unread,
                erased_messages_behind_the_mark_are_not_unread,
                deletions_of_the_first_release_are_not_unread,
                a_deleted_message_that_kept_the_read_mark_does_not_move_it,
                deletions_and_own_messages_count_before_the_tables_have_them,
                mentions_are_kept_until_they_are_read,
                a_summary_counts_as_the_store_does,
            }
            derived {
                a_reply_in_a_thread_is_acknowledged_with_its_followers,
                a_message_moves_the_read_mark_of_its_author,
                a_claim_derives_what_a_crashed_owner_left_out,
                so_does_the_next_owner_in_a_handover,
                so_does_a_copy,
                the_key_of_a_room_is_recovered_from_its_log_and_stored,
                the_last_entries_of_an_earlier_version_are_derived_again,
                deriving_again_undoes_nothing_that_users_have_done,
                erased_replies_and_rows_of_the_first_release_move_no_mark,
                an_own_last_message_is_read_before_the_room_is_claimed_again,
                pins_that_are_not_recorded_yet_are_found_in_the_log,
            }
            retention {
                rows_below_the_oldest_are_not_read,
                an_emptied_bucket_keeps_its_header,
                a_room_with_empty_buckets_is_claimed_and_goes_on,
                whole_buckets_go_by_age_or_number,
                messages_expire_one_by_one_and_the_room_is_claimed_again,
                without_a_trusted_clock_only_the_number_of_entries_counts,
                entries_from_the_future_are_as_old_as_the_next_one,
                a_room_may_have_a_policy_of_its_own,
                a_run_that_was_cut_short_is_resumed,
                nothing_goes_that_the_members_table_does_not_reflect,
                nothing_goes_that_the_writers_marks_do_not_reflect,
            }
            erasure {
                rows_are_erased_together_if_they_are_what_they_were,
                readers_see_no_rows_from_before_a_change,
                what_may_not_be_erased_is_refused,
                a_room_entry_gets_another_body_if_it_is_what_it_was,
                a_row_that_is_gone_does_not_come_back_by_its_erasure,
                a_run_erases_all_that_somebody_has_said_and_no_more,
                a_run_of_an_owner_that_was_replaced_fails,
                appends_and_erasures_do_not_hinder_each_other,
                a_run_over_a_faulty_log_is_repeated_until_it_is_through,
                all_rooms_of_somebody_are_found,
            }
            reader {
                a_purged_room_keeps_its_rows_and_its_header_but_no_words,
                a_page_lies_where_it_was_asked_for,
                who_may_read_what,
                since_joined_begins_at_the_last_joining,
                a_longer_history_begins_where_it_was_allowed,
                an_ephemeral_or_unknown_room_is_not_found,
                a_deleted_room_is_not_found,
                deleted_bodies_are_withheld,
                what_belongs_to_a_deleted_message_goes_with_it,
                a_reaction_to_an_edit_of_a_deleted_message_is_deleted_on_every_page,
                deletions_above_the_tables_are_applied,
                memberships_above_the_tables_are_applied,
                room_members_include_entries_above_the_tables,
                an_owner_brings_the_tables_up_to_the_log,
                the_writer_is_shown_to_its_own_user_alone,
            }
            large_rooms {
                members_are_found_by_name_in_rooms_of_any_size,
                pages_with_runs_have_each_entry_once,
            }
            timeline {
                its_records_only_move_forward_and_go_with_their_bucket,
                a_replaced_reaction_counts_before_its_successor_and_after_its_deletion,
                a_page_spans_buckets_and_ends_where_retention_has_cut,
                a_deletion_erases_indexed_and_new_changes_in_all_buckets,
            }
            current {
                a_message_has_its_newest_edit_however_the_log_was_written,
                the_last_message_is_found_behind_whatever_follows_it,
                the_index_of_a_bucket_only_moves_forward,
                the_limit_of_edits_applies_to_each_message,
                the_inbox_has_answers_to_a_message_for_30_days,
            }
            members {
                derived_rows_only_move_forward,
                rooms_are_found_by_a_part_of_their_name,
                rooms_are_found_in_every_script_and_by_their_topic,
                listings_go_on_where_they_ended,
                members_are_listed_after_any_user_id,
                invalid_cursors_are_refused,
                rooms_of_somebody_are_those_joined_or_invited_to,
                sharing_a_room_needs_both_to_be_in_it,
                a_direct_room_counts_once_both_have_accepted_it,
                who_has_blocked_somebody_shares_nothing_with_them,
                deletions_are_read_by_range,
                invitations_are_kept_counted_and_withdrawn,
            }
            accounts {
                names_are_unique_ignoring_case_and_addresses_are_not,
                making_an_account_twice_is_making_it_once,
                accounts_are_found_by_id_name_and_prefix,
                a_search_among_all_accounts_finds_disabled_ones,
                a_renamed_account_is_found_by_its_new_name_only,
                people_are_found_by_their_display_name_behind_those_with_such_a_name,
                profiles_passwords_and_states_change,
                kind_state_and_password_change_independently,
                an_erased_profile_is_shut_and_its_address_free,
                blocks_come_and_go,
                tokens_rotate_from_the_current_one_only,
                sign_ins_end_alone_or_all_but_one,
                a_ticket_is_taken_once_and_in_time,
                signing_keys_go_but_never_the_newest,
            }
            people {
                a_status_text_is_replaced_and_goes_with_the_account,
                reports_are_kept_for_each_recipient_until_they_are_closed,
                reports_are_paged_and_erased_one_by_one,
                reports_from_ephemeral_rooms_go_after_a_week,
            }
            strangers {
                only_rooms_that_both_have_chosen_make_people_know_each_other,
                a_group_whose_history_was_opened_is_read_as_closed,
                two_servers_count_requests_together_until_the_user_is_erased,
                notifications_from_strangers_slow_down_after_a_burst,
            }
            documents {
                a_late_deletion_spares_the_next_document_with_its_key,
                a_document_holds_the_largest_commit,
                records_are_listed_by_parent_and_deleted,
                the_records_of_all_slots_are_listed_by_key,
                no_concurrent_change_of_a_record_is_lost,
            }
            ownership {
                documents_are_deleted_with_their_user_or_room,
            }
            preferences {
                preferences_change_by_name_and_go_with_the_account,
                the_limit_of_preferences_holds_for_devices_that_write_at_once,
            }
            threads {
                replies_in_threads_are_found_and_not_counted_in_the_room,
                only_a_new_mention_makes_somebody_follow_a_thread_again,
                mentions_in_other_rooms_hide_none,
                own_messages_hide_no_mention,
                all_followers_and_the_newest_mentions_are_read,
            }
            files {
                a_record_changes_only_for_those_who_know_it,
                space_is_counted_for_users_and_rooms,
                equal_bytes_are_kept_until_the_last_file_is_gone,
                a_file_is_shown_by_messages_of_its_user_until_they_are_deleted,
                a_file_in_a_message_above_the_tables_is_found,
                files_of_removed_entries_are_named,
                checks_come_when_they_are_due,
                a_picture_belongs_to_a_user_or_room,
            }
            emails {
                only_confirmed_addresses_find_an_account,
                a_changed_or_removed_address_is_free_again,
                a_link_is_taken_once_and_in_time,
                a_digest_is_claimed_once_when_it_is_due,
            }
            copying {
                there_and_back_everything_is_the_same,
                a_copy_goes_on_where_it_ended,
                what_is_something_else_is_left_alone,
            }
            inventory {
                a_store_is_not_copied_onto_itself,
                a_copied_document_keeps_its_remaining_time,
                the_users_of_backends_are_listed_and_counted,
            }
            traces {
                only_the_erased_user_loses_read_marks_and_threads,
                only_the_erased_user_loses_addresses_names_and_the_last_visit,
            }
            updates {
                copied_and_restored_data_gets_the_conversions_that_it_lacks,
            }
            marks {
                read_marks_only_move_forward,
                last_seen_only_moves_forward,
                the_audit_log_comes_newest_first_in_parts,
                acts_are_found_by_what_they_are_and_whom_they_concern,
                old_acts_are_forgotten_and_younger_ones_stay,
                records_from_the_future_keep_no_old_ones,
            }
            notifications {
                the_latest_choice_counts,
                a_room_knows_who_wants_all_of_its_messages,
                subscriptions_end_with_their_sign_in_or_alone,
                a_server_key_is_created_once_and_replaced_if_it_is_the_expected_one,
            }
        }
    };
}

mod memory {
    suite!(crate::contract::stores::memory, start_paused = true);
}

mod sqlite {
    suite!(crate::contract::stores::sqlite, start_paused = true);
}

mod scylla {
    suite!(crate::contract::stores::scylla, start_paused = false);
}

#[tokio::test]
async fn scylla_statements_all_pass_the_rules_of_scylladb() {
    scylla::run_remaining().await;
    lease::a_lease_is_kept_from_other_clusters().await;
    updates::old_releases_are_locked_out_only_while_no_server_runs().await;
    updates::only_finalisation_raises_the_schema_version().await;
    updates::marks_of_requests_get_a_time_to_live().await;
    let database = rookery_test_cassandra::Scylla::shared();
    assert_eq!(database.refusals(), [""; 0]);
    if let Some(mut statements) = database.prepared_statements() {
        assert!(statements.len() > 150, "the store's requests bypass the proxy");
        statements.retain(|_, was_run| !*was_run);
        assert!(
            statements.is_empty(),
            "no test of the contract runs these statements: {:#?}",
            statements.keys()
        );
    }
}
