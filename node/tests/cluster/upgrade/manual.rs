//! The manual's commands for a rollback to the previous release, and for the update after it.

use super::{NO_STOP_DELAY, present, start, stop};
use crate::support::{
    PASSWORD, Release, Server,
    browser::get,
    manual::{code_blocks, paste},
    sign_in::add_totp,
};

pub(super) async fn go_back_and_update_again() {
    let released = Release::PREVIOUS.program();
    let mut server = Server::start(&[NO_STOP_DELAY]);
    let folder = server.folder();
    let follow = |heading| paste(&folder, &code_blocks("install.md", heading).concat());
    let (boss, erased) = (server.administrator("boss").await, server.user("erased").await);
    server.administrator("deputy").await;
    server.user("guest").await;
    server.admin(&["make-guest", "guest"], "");
    for user in [&erased, &server.user("leaver").await, &server.user("prepared").await] {
        add_totp(user).await;
    }
    assert_eq!(follow("To `8844b0a6`"), "erased\nguest\nleaver\nprepared\n");
    server.admin(&["reset-second-factor", "prepared"], "");

    stop(&mut server).await;
    start(&mut server, &released);
    server.rest().sign_in("prepared", PASSWORD).await.unwrap();
    for name in ["deputy", "guest", "leaver", "prepared"] {
        server.admin(&["disable", name], "");
    }
    server.admin(&["enable", "prepared"], "");
    server.admin(&["erase-user", "erased", "--yes"], "");
    server.admin(&["disable", "erased"], "");

    stop(&mut server).await;
    follow("Updating again from `8844b0a6`");
    start(&mut server, present());
    let names = |list| server.admin(&[list], "").iter().map(|user| user["name"].clone()).collect::<Vec<_>>();
    assert_eq!(names("list-users"), ["boss", "prepared"]);
    assert_eq!(names("list-administrators"), ["boss"]);
    let methods = get(&boss, &format!("/v1/admin/users/{}/sign-in", erased.session().user.id)).await;
    assert_eq!(methods["totp"], false, "{methods}");
}
