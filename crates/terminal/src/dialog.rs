//! Questions and answers, the same on the command line and in the full-screen client.

use std::io::{IsTerminal, Write, stderr, stdin};

use anyhow::{Context, Result, ensure};
use tokio::sync::{mpsc, oneshot};

use crate::{command::say, text::lines};

/// Longest answer that is read from standard input, in bytes.
const ANSWER_BYTES: u64 = 1_024;

/// Where the user reads and answers.
pub(crate) enum Dialog {
    /// Texts go to standard output and questions to standard error; each answer is a line of standard input.
    Console,
    Screen(mpsc::Sender<Prompt>),
}

/// A text, which replaces the one before on a screen. It is not `Debug`, because it may have the recovery code.
pub(crate) struct Prompt {
    pub(crate) text: String,
    pub(crate) question: Option<Question>,
}

pub(crate) struct Question {
    pub(crate) label: &'static str,
    pub(crate) is_secret: bool,
    pub(crate) reply: oneshot::Sender<String>,
}

impl Dialog {
    pub(crate) async fn tell(&self, text: &str) -> Result<()> {
        self.show(Prompt { text: text.to_owned(), question: None }).await
    }

    pub(crate) async fn ask(&self, text: &str, label: &'static str) -> Result<String> {
        self.answer(text, label, false).await
    }

    pub(crate) async fn ask_secret(&self, text: &str, label: &'static str) -> Result<String> {
        self.answer(text, label, true).await
    }

    /// Whether the user agrees. It takes a whole word, so that no stray key does.
    pub(crate) async fn agrees(&self, text: &str) -> Result<bool> {
        Ok(self.ask(text, "Type yes or no").await?.eq_ignore_ascii_case("yes"))
    }

    /// Fails unless the user agrees.
    pub(crate) async fn confirm(&self, text: &str) -> Result<()> {
        ensure!(self.agrees(text).await?, "cancelled");
        Ok(())
    }

    /// Lets the user choose a line by its number.
    pub(crate) async fn choose<T: Copy>(&self, text: &str, choices: &[(T, impl AsRef<str>)]) -> Result<T> {
        let list =
            choices.iter().zip(1..).map(|((_, line), number)| format!("\n{number}  {}", line.as_ref()));
        let text = format!("{text}\n{}", list.collect::<String>());
        let number = self.ask(&text, "Number").await?.parse::<usize>().ok();
        let chosen = number.and_then(|number| choices.get(number.checked_sub(1)?));
        Ok(chosen.context("this is not one of the numbers")?.0)
    }

    /// How the user writes a command here.
    pub(crate) fn command(&self, command: &str) -> String {
        match self {
            Self::Console => format!("`rookery {command}`"),
            Self::Screen(_) => format!("/{}", command.replace(" ROOM", "")),
        }
    }

    async fn answer(&self, text: &str, label: &'static str, is_secret: bool) -> Result<String> {
        let (reply, answer) = oneshot::channel();
        self.show(Prompt { text: text.to_owned(), question: Some(Question { label, is_secret, reply }) })
            .await?;
        Ok(answer.await.context("cancelled")?.trim().to_owned())
    }

    async fn show(&self, prompt: Prompt) -> Result<()> {
        match self {
            Self::Screen(screen) => screen.send(prompt).await.ok().context("cancelled"),
            Self::Console => {
                say(&lines(&prompt.text).join("\n"))?;
                if let Some(Question { label, is_secret, reply }) = prompt.question {
                    _ = reply.send(read_answer(label, is_secret)?);
                }
                Ok(())
            }
        }
    }
}

fn read_answer(label: &str, is_secret: bool) -> Result<String> {
    if stdin().is_terminal() {
        if is_secret {
            return Ok(rpassword::prompt_password(format!("{label}: "))?);
        }
        write!(stderr(), "{label}: ")?;
    }
    let line = operator_files::read_line(ANSWER_BYTES)?;
    ensure!(!line.is_empty(), "standard input has no answer to {label:?}");
    Ok(line)
}
