//! An SMTP server that collects mails. [`MailSink`] listens on a port; a [`Session`] runs on any stream, such as one with TLS.
//!
//! A test can replace the reply to any *step* of a session: [`GREETING`], a command such as `RCPT`, or the `.` after a mail.

use std::{
    io,
    sync::{Arc, Mutex},
};

use tokio::{
    io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader},
    net::TcpListener,
};

use crate::{ANY_LOOPBACK_PORT, relay::bind, runtime::BackgroundRuntime};

/// The first step of a new connection.
pub const GREETING: &str = "greeting";
/// The first step after STARTTLS, which has no reply.
pub const HANDSHAKE: &str = "handshake";

type Mails = Arc<Mutex<Vec<String>>>;

/// A mail server without TLS on 127.0.0.1. It has its own thread, so the test may block. It stops when it is dropped.
#[derive(Debug)]
pub struct MailSink {
    port: u16,
    mails: Mails,
    _runtime: BackgroundRuntime,
}

impl MailSink {
    /// Starts a server that accepts every mail.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn start() -> io::Result<Self> {
        Self::start_with(|_| Session::default())
    }

    /// Starts a server that calls `session` with the number of each connection, counted from 0.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn start_with(session: fn(usize) -> Session<'static>) -> io::Result<Self> {
        let (runtime, mails) = (BackgroundRuntime::start("mail-sink")?, Mails::default());
        let _context = runtime.handle().enter();
        let listener = bind(ANY_LOOPBACK_PORT)?;
        let port = listener.local_addr()?.port();
        tokio::spawn(accept(listener, session, Arc::clone(&mails)));
        Ok(Self { port, mails, _runtime: runtime })
    }

    /// The port on which it listens.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The mails received so far, oldest first, with their headers and with `\n` between lines.
    pub fn mails(&self) -> Vec<String> {
        self.mails.lock().expect("no holder panics").clone()
    }
}

async fn accept(listener: TcpListener, session: fn(usize) -> Session<'static>, mails: Mails) {
    for number in 0.. {
        let Ok((stream, _)) = listener.accept().await else { return };
        let session = Session { mails: Arc::clone(&mails), ..session(number) };
        tokio::spawn(session.serve(stream, GREETING));
    }
}

/// The server's side of one connection. By default, it accepts any password and any mail, and does not offer SMTPUTF8.
#[derive(Debug, Default)]
pub struct Session<'a> {
    /// A step and its reply.
    replaced: Option<(&'a str, &'a str)>,
    mails: Mails,
}

impl<'a> Session<'a> {
    /// A session that sends `reply` at `step`. A reply includes its line ends; an empty one is never sent.
    pub fn replying(step: &'a str, reply: &'a str) -> Self {
        Self { replaced: Some((step, reply)), ..Self::default() }
    }

    /// Serves from the step `first` until the client leaves or TLS begins. Returns `first` and the first word of each received line.
    pub async fn serve(self, stream: impl AsyncRead + AsyncWrite + Unpin, first: &str) -> Vec<String> {
        let mut lines = BufReader::new(stream).lines();
        let mut words = vec![first.to_owned()];
        loop {
            let step = words.last().expect("never empty");
            let reply = self.reply(step);
            if lines.get_mut().write_all(reply.as_bytes()).await.is_err() || step == "STARTTLS" {
                return words;
            }
            let (expects_mail, mut mail) = (reply.starts_with("354"), Vec::new());
            loop {
                let Ok(Some(line)) = lines.next_line().await else { return words };
                words.push(line.split(' ').next().unwrap_or_default().to_owned());
                if !expects_mail || line == "." {
                    break;
                }
                mail.push(line);
            }
            if expects_mail {
                self.mails.lock().expect("no holder panics").push(mail.join("\n"));
            }
        }
    }

    fn reply(&self, step: &str) -> &'a str {
        match (self.replaced, step) {
            (Some((replaced, reply)), _) if replaced == step => reply,
            (_, GREETING) => "220 mail.test\r\n",
            (_, HANDSHAKE) => "",
            (_, "EHLO") => "250-mail.test\r\n250 AUTH PLAIN\r\n",
            (_, "STARTTLS") => "220 go on\r\n",
            (_, "AUTH") => "235 welcome\r\n",
            (_, "DATA") => "354 go on\r\n",
            (_, "QUIT") => "221 bye\r\n",
            _ => "250 fine\r\n",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read, Write},
        net::{Ipv4Addr, Shutdown, TcpStream},
    };

    use super::*;

    /// Sends these lines on a new connection, and returns the codes of the replies.
    fn send(sink: &MailSink, lines: &str) -> Vec<String> {
        let (mut stream, mut replies) =
            (TcpStream::connect((Ipv4Addr::LOCALHOST, sink.port())).unwrap(), String::new());
        stream.write_all(lines.as_bytes()).unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        stream.read_to_string(&mut replies).unwrap();
        replies.lines().map(|reply| reply[..3].to_owned()).collect()
    }

    #[test]
    fn complete_mails_are_collected_and_single_replies_can_be_replaced() {
        let sink = MailSink::start_with(|number| match number {
            0 => Session::replying("DATA", "451 later\r\n"),
            _ => Session::default(),
        })
        .unwrap();
        assert_eq!(send(&sink, "DATA\r\nQUIT\r\n"), ["220", "451", "221"]);
        assert_eq!(send(&sink, "DATA\r\nincomplete\r\n"), ["220", "354"]);
        assert_eq!(send(&sink, "DATA\r\nTo: ann\r\n\r\nQUIT\r\n.\r\nQUIT\r\n"), ["220", "354", "250", "221"]);
        assert_eq!(sink.mails(), ["To: ann\n\nQUIT"]);
    }
}
