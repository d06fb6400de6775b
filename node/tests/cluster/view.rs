//! Views of people who are on different servers.

use crate::{
    nodes::Nodes,
    support::{
        busy_user::REST_LIMITS,
        view::{Team, random, scenarios},
    },
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn views_show_the_changes_on_all_servers() {
    let nodes = Nodes::three_with(&[REST_LIMITS, &[("CLUSTER__REBALANCE", "false")]].concat()).await;
    let team = async |suffix| Team::create([0, 1, 2].map(|place| &nodes.servers[place]), suffix).await;
    scenarios::rooms_have_names_last_lines_and_counts(team("0").await).await;
    scenarios::open_rooms_have_messages_as_they_are_now(team("1").await, &nodes.servers[2]).await;
    scenarios::own_changes_reach_other_devices(team("2").await).await;
    scenarios::blocked_users_and_ticks_count_nowhere(team("3").await).await;
    scenarios::sending_reads_only_what_was_shown(team("4").await).await;
    scenarios::the_server_completes_messages_with_keys(team("5").await).await;
    scenarios::a_client_that_returns_gets_only_the_changes(team("6").await).await;
    scenarios::a_kept_mention_counts_until_it_is_read(team("7").await).await;
    scenarios::a_thread_names_its_unread_mentions_also_without_the_inbox(team("8").await).await;
    random::a_view_stays_equal_to_a_snapshot(team("-random").await, 3).await;
}
