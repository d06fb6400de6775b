//! Devices with keys for encrypted rooms.

use std::{sync::Arc, time::UNIX_EPOCH};

use client::Rest;
use rookery_test_fakes::devices::Transport;
pub(crate) use rookery_test_fakes::{devices::TestDevice, leaks::Secrets};

pub(crate) fn transport(person: Rest) -> Transport {
    Arc::new(move |request| {
        let person = person.clone();
        Box::pin(async move {
            let body = request.body.map(|json| serde_json::from_str(&json).unwrap());
            let answer = person.call(request.method.parse().unwrap(), &request.path, body).await.unwrap();
            (answer.status, answer.body)
        })
    })
}

/// The device of this sign-in, without keys yet.
pub(crate) fn device(person: &Rest) -> TestDevice {
    let (session, now) = (person.session(), UNIX_EPOCH.elapsed().unwrap().as_millis() as u64);
    TestDevice::new(transport(person.clone()), session.user.id, session.device, now)
}
