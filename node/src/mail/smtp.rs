//! Hands a mail to the mail server, in a session of its own.
//!
//! The session is opened here, and not by a transport of `lettre`, whose errors don't say which command was refused.

use std::{
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use anyhow::Context;
use hyper::Uri;
use lettre::{
    address::Envelope,
    transport::smtp::{
        Error,
        authentication::{Credentials, DEFAULT_MECHANISMS},
        client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters},
        extension::{ClientId, Extension},
    },
};
use tokio::time::timeout;

use crate::config::{MailConfig, MailEncryption};

/// Time limit for opening a session and handing one mail over.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for ending a session, which changes nothing about its mail.
const QUIT_TIMEOUT: Duration = Duration::from_secs(1);
/// "Authentication required" and "Must issue a STARTTLS command first": an answer to MAIL or RCPT that is about the session.
const SESSION_NOT_SECURED: u16 = 530;

/// Why the mail server has not taken a mail.
#[derive(Debug, thiserror::Error)]
pub(super) enum SmtpError {
    /// At the connection, the greeting, EHLO, STARTTLS or AUTH.
    #[error("{}", reason(.0))]
    Session(Error),
    /// At MAIL, RCPT or DATA.
    #[error("{}", reason(.0))]
    Mail(Error),
    #[error("the mail server takes too long")]
    Timeout,
}

impl SmtpError {
    /// Whether the mail itself is refused. A session that is refused, even with a 5xx, may work when a password has been replaced.
    pub(super) fn is_final(&self) -> bool {
        let Self::Mail(error) = self else { return false };
        (error.is_permanent() || error.is_client())
            && error.status().map(u16::from) != Some(SESSION_NOT_SECURED)
    }
}

/// Answers of a mail server can name the recipient, so only their code is shown.
fn reason(error: &Error) -> String {
    match error.status() {
        Some(code) => format!("the mail server answered {code}"),
        None => error.to_string(),
    }
}

/// The configured mail server.
pub(super) struct MailServer {
    host: String,
    port: u16,
    encryption: Encryption,
    hello_name: ClientId,
    credentials: Option<Credentials>,
    /// Whether it took addresses that are not ASCII in the last session.
    takes_utf8: Arc<AtomicBool>,
}

enum Encryption {
    None,
    StartTls(TlsParameters),
    Tls(TlsParameters),
}

impl MailServer {
    pub(super) fn new(
        config: &MailConfig,
        public_url: &str,
        takes_utf8: Arc<AtomicBool>,
    ) -> anyhow::Result<Self> {
        let encryption = match config.encryption {
            MailEncryption::None => Encryption::None,
            MailEncryption::StartTls => Encryption::StartTls(tls(config)?),
            MailEncryption::Tls => Encryption::Tls(tls(config)?),
        };
        let own_host = public_url.parse::<Uri>().ok().and_then(|url| url.host().map(str::to_owned));
        let own_name = own_host.filter(|host| host.trim_matches(['[', ']']).parse::<IpAddr>().is_err());
        let hello_name = own_name.map(ClientId::Domain).unwrap_or_default();
        let credentials = match config.user.is_empty() {
            true => None,
            false => Some(Credentials::new(config.user.clone(), config.password()?)),
        };
        Ok(Self {
            host: config.server.clone(),
            port: config.port,
            encryption,
            hello_name,
            credentials,
            takes_utf8,
        })
    }

    /// Opens a session, and ends it.
    pub(super) async fn check(&self) -> Result<(), SmtpError> {
        in_session(Box::pin(self.connect())).await
    }

    pub(super) async fn send(&self, envelope: &Envelope, message: &[u8]) -> Result<(), SmtpError> {
        in_session(async {
            let mut connection = Box::pin(self.connect()).await?;
            connection.send(envelope, message).await.map_err(SmtpError::Mail)?;
            Ok(connection)
        })
        .await
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, SmtpError> {
        let tls = match &self.encryption {
            Encryption::Tls(tls) => Some(tls.clone()),
            Encryption::None | Encryption::StartTls(_) => None,
        };
        let address = (self.host.as_str(), self.port);
        let connecting =
            AsyncSmtpConnection::connect_tokio1(address, Some(SEND_TIMEOUT), &self.hello_name, tls, None);
        let mut connection = connecting.await.map_err(SmtpError::Session)?;
        if let Encryption::StartTls(tls) = &self.encryption {
            connection.starttls(tls.clone(), &self.hello_name).await.map_err(SmtpError::Session)?;
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await.map_err(SmtpError::Session)?;
        }
        // The address is in a header, too.
        let needed = [Extension::SmtpUtfEight, Extension::EightBitMime];
        let takes_utf8 = needed.into_iter().all(|needed| connection.server_info().supports_feature(needed));
        self.takes_utf8.store(takes_utf8, Ordering::Relaxed);
        Ok(connection)
    }
}

/// Gives the work of a session its time limit, and ends the session.
async fn in_session(
    work: impl Future<Output = Result<AsyncSmtpConnection, SmtpError>>,
) -> Result<(), SmtpError> {
    let mut connection = timeout(SEND_TIMEOUT, work).await.map_err(|_| SmtpError::Timeout)??;
    let _ = timeout(QUIT_TIMEOUT, connection.abort()).await; // closed either way
    Ok(())
}

fn tls(config: &MailConfig) -> anyhow::Result<TlsParameters> {
    let mut tls = TlsParameters::builder(config.server.clone());
    if !config.ca_file.as_os_str().is_empty() {
        tls = tls.certificate_store(CertificateStore::None);
        for ca in operator_files::read_certificates(&config.ca_file).context("can't read mail.ca_file")? {
            tls = tls.add_root_certificate(Certificate::from_der(ca.to_vec())?);
        }
    }
    tls.build_rustls().context("can't use TLS for mail.server")
}

#[cfg(test)]
mod tests {
    use rookery_test_support::mail::{GREETING, HANDSHAKE, Session};
    use tokio::net::{TcpListener, TcpStream};
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// Sends a mail over a connection that `serve` answers.
    async fn send_to(
        encryption: Encryption,
        serve: impl AsyncFnOnce(TcpStream) -> Vec<String>,
    ) -> (Result<(), SmtpError>, Vec<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = MailServer {
            host: "127.0.0.1".to_owned(),
            port: listener.local_addr().unwrap().port(),
            encryption,
            hello_name: ClientId::default(),
            credentials: Some(Credentials::new("chat".to_owned(), "secret".to_owned())),
            takes_utf8: Arc::default(),
        };
        let address = || "ann@example.org".parse().unwrap();
        let envelope = Envelope::new(Some(address()), vec![address()]).unwrap();
        tokio::join!(server.send(&envelope, b"text"), async {
            serve(listener.accept().await.unwrap().0).await
        })
    }

    async fn send(encryption: Encryption, step: &str, reply: &str) -> (Result<(), SmtpError>, Vec<String>) {
        send_to(encryption, async |stream| Session::replying(step, reply).serve(stream, GREETING).await).await
    }

    /// Both ends of TLS, with a new certificate.
    fn tls_ends() -> (TlsParameters, TlsAcceptor) {
        let made = rcgen::generate_simple_self_signed(["mail.test".to_owned()]).unwrap();
        let client = TlsParameters::builder("mail.test".to_owned())
            .certificate_store(CertificateStore::None)
            .add_root_certificate(Certificate::from_der(made.cert.der().to_vec()).unwrap());
        let key = made.signing_key.serialize_der().try_into().unwrap();
        let server = rustls::ServerConfig::builder_with_provider(operator_files::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key);
        (client.build_rustls().unwrap(), TlsAcceptor::from(Arc::new(server.unwrap())))
    }

    #[tokio::test]
    async fn password_and_mail_are_sent_inside_tls() {
        let session = ["EHLO", "AUTH", "MAIL", "RCPT", "DATA", "text", ".", "QUIT"];
        let (client, server) = tls_ends();
        let (sent, commands) = send_to(Encryption::Tls(client.clone()), async |stream| {
            Session::default().serve(server.accept(stream).await.unwrap(), GREETING).await
        })
        .await;
        sent.unwrap();
        assert_eq!(commands[1..], session);

        let (sent, commands) = send_to(Encryption::StartTls(client), async |mut stream| {
            let offers_tls = Session::replying("EHLO", "250-mail.test\r\n250 STARTTLS\r\n");
            let plain = offers_tls.serve(&mut stream, GREETING).await;
            assert_eq!(plain, ["greeting", "EHLO", "STARTTLS"]);
            Session::default().serve(server.accept(stream).await.unwrap(), HANDSHAKE).await
        })
        .await;
        sent.unwrap();
        assert_eq!(commands[1..], session);
    }

    #[tokio::test]
    async fn only_a_refusal_of_the_mail_itself_is_final() {
        for (step, reply, is_final) in [
            ("greeting", "554 no service\r\n", false),
            ("EHLO", "550 not you\r\n", false),
            ("EHLO", "250 mail.test without AUTH\r\n", false),
            ("AUTH", "535 wrong password\r\n", false),
            ("MAIL", "530 authentication required\r\n", false),
            ("RCPT", "450 try later\r\n", false),
            ("MAIL", "553 not your address\r\n", true),
            ("RCPT", "550 no such user\r\n", true),
            ("DATA", "554 no valid recipients\r\n", true),
            (".", "554 spam\r\n", true),
        ] {
            let (sent, _) = send(Encryption::None, step, reply).await;
            assert_eq!(sent.unwrap_err().is_final(), is_final, "{step}: {reply}");
        }
    }

    #[tokio::test]
    async fn without_starttls_a_mail_waits_and_no_password_is_sent() {
        let tls = TlsParameters::builder("mail.test".to_owned()).certificate_store(CertificateStore::None);
        let (sent, commands) = send(Encryption::StartTls(tls.build_rustls().unwrap()), "", "").await;
        assert!(!sent.unwrap_err().is_final());
        assert_eq!(commands, ["greeting", "EHLO"]);
    }

    #[tokio::test]
    async fn a_mail_is_sent_although_quit_gets_no_answer() {
        let (sent, commands) = send(Encryption::None, "QUIT", "").await;
        sent.unwrap();
        assert_eq!(commands, ["greeting", "EHLO", "AUTH", "MAIL", "RCPT", "DATA", "text", ".", "QUIT"]);
    }
}
