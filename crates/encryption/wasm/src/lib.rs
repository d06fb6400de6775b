//! [`encryption::Device`] as a WASI module, which `client-web/sdk/src/encryption/device.ts` drives.
//!
//! Each call of [`step`] reads one `Input` from standard input and writes one `Output` to standard output: a line of JSON, then
//! any bytes. So no pointers cross the boundary, and no generator of bindings is needed.
//!
//! ```text
//! call ─▶ request, load or store ─▶ answer ─▶ … ─▶ result or error
//! ```

use std::{
    cell::RefCell,
    future::poll_fn,
    io::{self, Read, Write},
    pin::Pin,
    task::{Context, Poll, Waker},
};

use encryption::{Device, Draft, Error, Host, Request};
use pictures::metadata::{self, PictureKind};
use protocol::{DeviceId, ErrorCode, Millis, RoomId, Seq, UserId, current::CurrentMessage};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Input {
    Call {
        user: UserId,
        device: DeviceId,
        now: Millis,
        method: Method,
    },
    /// The bytes are the answer.
    Found,
    Absent,
    Failed {
        code: Value,
        message: String,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Output<'a> {
    Request(Request),
    Load(&'a str),
    /// The bytes are the record.
    Store(&'a str),
    Result(Value),
    Error {
        code: &'a str,
        message: String,
    },
}

/// A method of [`Device`] with the list of its arguments.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum Method {
    Account(),
    CreateKeys(),
    ResetKeys(),
    ForgetRecoveryCode(),
    Recover([String; 1]),
    RequestApproval(),
    FinishApproval(),
    BeginApproval([DeviceId; 1]),
    Approve(DeviceId, String),
    SignOut(DeviceId, Option<String>),
    ContinueSignOut(),
    Sync(),
    SyncRoom([RoomId; 1]),
    IsEncrypted([RoomId; 1]),
    Encrypt(RoomId, Vec<UserId>),
    Add(RoomId, Vec<UserId>),
    LetIn(RoomId, UserId, String),
    Verify(RoomId, UserId, String),
    ShareHistory(RoomId, UserId),
    OpenHistory([RoomId; 1]),
    Confirm([RoomId; 1]),
    Restart(RoomId, Vec<UserId>),
    Renew([RoomId; 1]),
    Seal(RoomId, Draft, bool),
    Open(RoomId, Vec<CurrentMessage>),
    Evidence(RoomId, Seq),
    /// No method of the device: see [`clean_picture`].
    CleanPicture(),
}

type Call = Pin<Box<dyn Future<Output = Result<Value, Error>>>>;
type Answer = Result<Option<Vec<u8>>, Error>;

thread_local! {
    static CALL: RefCell<Option<Call>> = const { RefCell::new(None) };
    static ANSWER: RefCell<Option<Answer>> = const { RefCell::new(None) };
}

/// Begins a call, or continues it with the answer that it waits for.
#[expect(unsafe_code, reason = "the attribute only names the export")]
#[unsafe(no_mangle)]
pub extern "C" fn step() {
    let progress = match read() {
        Ok((Input::Call { method: Method::CleanPicture(), .. }, picture)) => return clean_picture(&picture),
        Ok((input, bytes)) => advance(input, bytes),
        Err(error) => Poll::Ready(Err(error)),
    };
    match progress {
        Poll::Ready(Ok(value)) => write(&Output::Result(value), &[]),
        Poll::Ready(Err(error)) => {
            write(&Output::Error { code: error.code(), message: error.to_string() }, &[])
        }
        Poll::Pending => {}
    }
}

/// Answers with a picture's type and its bytes without metadata; with `null` if the bytes are no picture.
fn clean_picture(bytes: &[u8]) {
    match PictureKind::of(bytes).and_then(|kind| Some((kind, metadata::clean(kind, bytes).ok()?))) {
        Some((kind, cleaned)) => {
            let result = json!({ "type": kind.media_type(), "animated": cleaned.is_animated });
            write(&Output::Result(result), &cleaned.bytes);
        }
        None => write(&Output::Result(Value::Null), &[]),
    }
}

fn advance(input: Input, bytes: Vec<u8>) -> Poll<Result<Value, Error>> {
    ANSWER.set(match input {
        Input::Call { user, device, now, method } => {
            CALL.set(Some(Box::pin(call(Device::new(Caller { now }, user, device), method))));
            None
        }
        Input::Found => Some(Ok(Some(bytes))),
        Input::Absent => Some(Ok(None)),
        // Errors of the network and the storage have codes, too.
        Input::Failed { code: name, message } => Some(Err(match ErrorCode::deserialize(&name) {
            Ok(code) if name == code.as_str() => Error::Refused { code, message },
            _ => Error::Unavailable(message),
        })),
    });
    let mut context = Context::from_waker(Waker::noop());
    CALL.with_borrow_mut(|call| call.as_mut().expect("an answer follows a call").as_mut().poll(&mut context))
}

async fn call(mut device: Device<Caller>, method: Method) -> Result<Value, Error> {
    match method {
        Method::Account() => json(device.account().await),
        Method::CreateKeys() => json(device.create_keys().await),
        Method::ResetKeys() => json(device.reset_keys().await),
        Method::ForgetRecoveryCode() => json(device.forget_recovery_code().await),
        Method::Recover([code]) => json(device.recover(&code).await),
        Method::RequestApproval() => json(device.request_approval().await),
        Method::FinishApproval() => json(device.finish_approval().await),
        Method::BeginApproval([other]) => json(device.begin_approval(other).await),
        Method::Approve(other, digits) => json(device.approve(other, &digits).await),
        Method::SignOut(other, code) => json(device.sign_out(other, code.as_deref()).await),
        Method::ContinueSignOut() => json(device.continue_sign_out().await),
        Method::Sync() => json(device.sync().await),
        Method::SyncRoom([room]) => json(device.sync_room(room).await),
        Method::IsEncrypted([room]) => json(device.is_encrypted(room).await),
        Method::Encrypt(room, users) => json(device.encrypt(room, &users).await),
        Method::Add(room, users) => json(device.add(room, &users).await),
        Method::LetIn(room, user, number) => json(device.let_in(room, user, &number).await),
        Method::Verify(room, user, number) => json(device.verify(room, user, &number).await),
        Method::ShareHistory(room, user) => json(device.share_history(room, user).await),
        Method::OpenHistory([room]) => json(device.open_history(room).await),
        Method::Confirm([room]) => json(device.confirm(room).await),
        Method::Restart(room, users) => json(device.restart(room, &users).await),
        Method::Renew([room]) => json(device.renew(room).await),
        Method::Seal(room, draft, refresh) => json(device.seal(room, &draft, refresh).await),
        Method::Open(room, entries) => json(device.open(room, &entries).await),
        Method::Evidence(room, seq) => json(device.evidence(room, seq).await),
        Method::CleanPicture() => unreachable!("it is answered without a device"),
    }
}

fn json(result: Result<impl Serialize, Error>) -> Result<Value, Error> {
    result.map(|value| serde_json::to_value(value).expect("results have a JSON form"))
}

/// The program that has instantiated this module.
struct Caller {
    now: Millis,
}

impl Host for Caller {
    async fn request(&self, request: Request) -> Result<String, Error> {
        let answer = ask(&Output::Request(request), &[]).await?;
        Ok(String::from_utf8(answer.unwrap_or_default()).expect("the caller encodes text as UTF-8"))
    }

    async fn load(&self, name: &str) -> Answer {
        ask(&Output::Load(name), &[]).await
    }

    async fn store(&self, name: &str, value: Vec<u8>) -> Result<(), Error> {
        ask(&Output::Store(name), &value).await.map(drop)
    }

    fn now(&self) -> Millis {
        self.now
    }
}

async fn ask(output: &Output<'_>, bytes: &[u8]) -> Answer {
    write(output, bytes);
    poll_fn(|_| ANSWER.take().map_or(Poll::Pending, Poll::Ready)).await
}

fn read() -> Result<(Input, Vec<u8>), Error> {
    let (mut line, mut bytes) = (String::new(), Vec::new());
    io::stdin()
        .read_line(&mut line)
        .and_then(|_| io::stdin().read_to_end(&mut bytes))
        .expect("input is in memory");
    let input =
        serde_json::from_str(&line).map_err(|error| Error::Invalid(format!("wrong arguments: {error}")))?;
    Ok((input, bytes))
}

fn write(output: &Output<'_>, bytes: &[u8]) {
    let line = serde_json::to_vec(output).expect("outputs have a JSON form");
    let mut stdout = io::stdout().lock();
    stdout
        .write_all(&[&line, &b"\n"[..], bytes].concat())
        .and_then(|()| stdout.flush())
        .expect("output is in memory");
}
