//! Draws operations from the table in `operations.txt`, and tries each with random items until the server accepts it.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs,
    time::UNIX_EPOCH,
};

use client::Rest;
use data_encoding::BASE32_NOPAD;
use identity::totp::TotpSecret;
use serde_json::{Value, json};

use super::world::{ADMINISTRATOR, Item, World, message, response};
use crate::{
    accounts::SHOP,
    installation::{ANONYMOUS, call_as, text},
};

/// How often the items of a request are drawn before it is given up. Each draw is tried with every user.
const REQUEST_TRIES: usize = 20;
/// The same for a command, which takes much longer.
const COMMAND_TRIES: usize = 5;

/// The texts that stand for the placeholders of an operation, and the indexes of the items among them by kind.
#[derive(Clone, Default)]
struct Choice {
    items: BTreeMap<String, usize>,
    name: String,
}

struct Operation {
    in_setup: usize,
    in_deck: usize,
    who: String,
    request: String,
    creates: Vec<String>,
    paragraph: usize,
    has_succeeded: bool,
}

#[derive(Default)]
pub(super) struct Table {
    operations: Vec<Operation>,
    /// The commands and routes that are not drawn.
    others: Vec<String>,
    /// The items of the last success in each paragraph.
    last_items: BTreeMap<usize, BTreeMap<String, usize>>,
}

impl Table {
    pub(super) fn read() -> Self {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/installation/rights/operations.txt");
        let mut table = Self::default();
        for (paragraph, lines) in fs::read_to_string(file).unwrap().split("\n\n").enumerate() {
            for line in lines.lines().filter(|line| !line.starts_with('#')) {
                if let Some(list) = line.strip_prefix("- ") {
                    table.others.extend(list.split(", ").map(str::to_owned));
                    continue;
                }
                let (line, creates) = line.split_once(" -> ").unwrap_or((line, ""));
                let fields: Vec<_> = line.splitn(4, ' ').collect();
                table.operations.push(Operation {
                    in_setup: fields[0].parse().unwrap(),
                    in_deck: fields[1].parse().unwrap(),
                    who: fields[2].to_owned(),
                    request: fields[3].to_owned(),
                    creates: creates.split_whitespace().map(str::to_owned).collect(),
                    paragraph,
                    has_succeeded: false,
                });
            }
        }
        table
    }

    /// The commands and routes of the server that the table lacks.
    pub(super) async fn unclassified(&self, world: &World) -> Vec<String> {
        let drawn = self.operations.iter().map(|operation| {
            let words = if operation.who == "operator" { 1 } else { 2 };
            without_parameters(&operation.request.split(' ').take(words).collect::<Vec<_>>().join(" "))
        });
        let known: BTreeSet<_> = drawn.chain(self.others.iter().cloned()).collect();
        let help = String::from_utf8(world.site.server.output(&["admin", "--help"], "").stdout).unwrap();
        let commands = help.lines().skip_while(|line| *line != "Commands:").skip(1);
        let mut all: Vec<_> = (commands.take_while(|line| !line.is_empty()))
            .filter_map(|line| Some(line.strip_prefix("  ")?.split(' ').next()?.to_owned()))
            .filter(|command| !command.is_empty())
            .collect();
        assert!(all.iter().any(|command| command == "appoint"), "{help}");
        for (path, methods) in
            world.site.ask(ANONYMOUS, "GET /v1/openapi.json").await["paths"].as_object().unwrap()
        {
            let changing =
                ["post", "put", "patch", "delete"].into_iter().filter(|one| methods[one].is_object());
            all.extend(
                changing.map(|method| format!("{} {}", method.to_uppercase(), without_parameters(path))),
            );
        }
        all.retain(|name| !known.contains(name));
        all.iter()
            .map(|name| format!("does `{name}` change rights? Add it to rights/operations.txt"))
            .collect()
    }

    pub(super) fn never_accepted(&self) -> Vec<String> {
        let refused = self.operations.iter().filter(|operation| !operation.has_succeeded);
        refused.map(|operation| format!("`{}` was never accepted", operation.request)).collect()
    }

    pub(super) async fn set_up(&mut self, world: &mut World) {
        for index in 0..self.operations.len() {
            for _ in 0..self.operations[index].in_setup {
                assert!(self.run(world, index, false).await, "{}", self.operations[index].request);
            }
        }
    }

    /// Runs this share of the shuffled deck. An operation that is refused gets a second turn at the end.
    pub(super) async fn draw(&mut self, world: &mut World, percent: usize) {
        let copies = |(index, operation): (usize, &Operation)| vec![(index, true); operation.in_deck];
        let mut deck: Vec<_> = self.operations.iter().enumerate().flat_map(copies).collect();
        world.site.random.shuffle(&mut deck);
        deck.truncate(deck.len() * percent / 100);
        let mut deck = VecDeque::from(deck);
        while let Some((index, is_first_turn)) = deck.pop_front() {
            if !self.run(world, index, true).await && is_first_turn {
                deck.push_back((index, false));
            }
        }
    }

    async fn run(&mut self, world: &mut World, index: usize, may_reuse: bool) -> bool {
        let operation = &mut self.operations[index];
        for attempt in 0..if operation.who == "operator" { COMMAND_TRIES } else { REQUEST_TRIES } {
            let reuses = may_reuse && attempt == 0 && world.site.random.percent(70);
            let earlier = self.last_items.get(&operation.paragraph).filter(|_| reuses).cloned();
            let Some((request, choice)) = world.fill(&operation.request, &earlier.unwrap_or_default()) else {
                return false;
            };
            if let Some((caller, body)) = Box::pin(world.attempt(&operation.who, &request, &choice)).await {
                world.site.violations.log(&format!("{} {request}", operation.who));
                Box::pin(world.record(&operation.creates, &choice, caller, body)).await;
                // It may have let them in again.
                world.sessions.retain(|person, session| {
                    session.is_some() || !choice.items.values().any(|item| item == person)
                });
                self.last_items.insert(operation.paragraph, choice.items);
                operation.has_succeeded = true;
                return true;
            }
        }
        false
    }
}

/// Replaces `{room}` and `<room>` by `{}`.
fn without_parameters(route: &str) -> String {
    let segments = route.split('/').map(|part| if part.starts_with(['{', '<']) { "{}" } else { part });
    segments.collect::<Vec<_>>().join("/")
}

fn password_for(choice: &Choice) -> String {
    format!("a password of {}", choice.name)
}

fn secret_in(link: &Value) -> String {
    text(&link["url"]).rsplit('/').next().unwrap().to_owned()
}

/// The index of a person, and their session.
type Caller = Option<(usize, Rest)>;

impl World {
    /// Replaces the placeholders, except `<password>`. `None` if there is no item of a kind.
    fn fill(&mut self, template: &str, earlier: &BTreeMap<String, usize>) -> Option<(String, Choice)> {
        let mut choice = Choice { name: self.site.marker("n"), ..Choice::default() };
        let mut parts = template.split('<');
        let mut request = parts.next()?.to_owned();
        for (placeholder, rest) in parts.filter_map(|part| part.split_once('>')) {
            request += &match placeholder {
                "password" => "<password>".to_owned(),
                "name" => choice.name.clone(),
                "new_password" => password_for(&choice),
                "url" => self.site.receivers.url(&format!("/{}", choice.name)),
                _ if placeholder.contains('|') => {
                    (*self.site.random.pick(&Vec::from_iter(placeholder.split('|')))).to_owned()
                }
                _ => {
                    let (kind, field) = placeholder.split_once('.').unwrap_or((placeholder, "id"));
                    let all = Some(self.of_kind(kind)).filter(|all| !all.is_empty())?;
                    let reused = earlier.get(kind).copied().filter(|index| all.contains(index));
                    let drawn = reused.unwrap_or(*self.site.random.pick(&all));
                    let item = &self.items[*choice.items.entry(kind.to_owned()).or_insert(drawn)];
                    match field {
                        "id" => item.id.clone(),
                        "name" => item.name.clone(),
                        "room" => item.room.clone(),
                        "user" => item.user.clone(),
                        "secret" => item.secret().to_owned(),
                        _ => panic!("an item has no field {field}"),
                    }
                }
            };
            request += rest;
        }
        Some((request, choice))
    }

    /// The response, if the operation is accepted.
    async fn attempt(&mut self, who: &str, request: &str, choice: &Choice) -> Option<(Caller, Value)> {
        let parse = |request: &str| match request.split_once(" {") {
            Some((route, body)) => (route.to_owned(), serde_json::from_str(&format!("{{{body}")).unwrap()),
            None => (request.to_owned(), Value::Null),
        };
        let caller = match who {
            "operator" => {
                let arguments = Vec::from_iter(["admin"].into_iter().chain(request.split(' ')));
                let input = if arguments[1] == "create-user" { password_for(choice) } else { String::new() };
                let output = self.site.server.output(&arguments, &input);
                // Many commands print nothing.
                let last = str::from_utf8(&output.stdout).unwrap().lines().next_back().unwrap_or("null");
                return output.status.success().then(|| (None, serde_json::from_str(last).unwrap()));
            }
            "admin" => Some(ADMINISTRATOR),
            "backend" => Some(SHOP),
            "anyone" => Some(ANONYMOUS),
            _ => None,
        };
        if let Some(caller) = caller {
            let (route, body) = parse(request);
            return Some((None, response(&self.site.sessions[caller], &route, body).await?));
        }
        let mut people = self.of_kind("user");
        self.site.random.shuffle(&mut people);
        for person in people {
            let Some(session) = self.session(person).await else { continue };
            let (route, body) = parse(&request.replace("<password>", self.items[person].secret()));
            let answer = call_as(&session, &route, &body).await;
            assert!(answer.status < 500, "{route}: {}", answer.body);
            if answer.status < 300 {
                return Some((Some((person, session)), answer.body));
            }
            if answer.status == 401 {
                self.sessions.remove(&person);
            }
        }
        None
    }

    /// Notes what an operation has created or renewed.
    async fn record(&mut self, kinds: &[String], choice: &Choice, caller: Caller, body: Value) {
        let chosen = |kind: &str| choice.items.get(kind).map(|index| self.items[*index].clone());
        let field = |name: &str| text(&body[name]);
        let creator = caller.as_ref().map(|(person, _)| self.items[*person].id.clone()).unwrap_or_default();
        let room = chosen("room").map(|room| room.id).unwrap_or_default();
        let receiver = vec![format!("/{}", choice.name)];
        let (id, room, user, secrets) = match kinds.first().map_or("", String::as_str) {
            "" => return,
            "person" => {
                let id = text(body["user"].get("id").unwrap_or(&body["user"]));
                (id.clone(), room, id, vec![password_for(choice)])
            }
            "customer" => (field("user_id"), room, field("user_id"), vec![String::new()]),
            "named_room" | "conversation" => (field("id"), field("id"), creator, Vec::new()),
            "order" => (field("room_id"), field("room_id"), creator, Vec::new()),
            "message" => (body["seq"].to_string(), room, creator, Vec::new()),
            "bot" => (field("id"), room, field("id"), Vec::new()),
            "token" => (field("id"), room, chosen("bot").unwrap().id, vec![field("token")]),
            "key" => (field("id"), room, creator, vec![field("key")]),
            "hook" => (field("id"), room, field("bot"), vec![secret_in(&body)]),
            "outgoing" => (field("id"), room, creator, receiver),
            "command" => (field("name"), room, field("bot"), receiver),
            "invitation" => (field("id"), room, creator, vec![secret_in(&body)]),
            "server_invitation" => (field("id"), "0".repeat(32), creator, vec![secret_in(&body)]),
            "reset_link" => (choice.name.clone(), room, chosen("user").unwrap().id, vec![secret_in(&body)]),
            change => return self.record_change(change, choice, caller, body).await,
        };
        let name = choice.name.clone();
        let item = Item { kinds: kinds.to_vec(), id, name, room, user, secrets, recovery_code: None };
        if item.is_room() {
            // The same people get the same conversation again.
            if self.items.iter().any(|other| other.id == item.id) {
                return;
            }
            if let Some((_, session)) = &caller {
                response(session, &format!("POST /v1/rooms/{}/entries", item.id), message(&item.name)).await;
            } else {
                let request = format!("PUT /v1/backend/rooms/{}/messages/1", item.name);
                self.site.send(SHOP, &request, json!({ "text": item.name })).await;
            }
        }
        self.items.push(item);
    }

    async fn record_change(&mut self, change: &str, choice: &Choice, caller: Caller, mut body: Value) {
        match (change, caller) {
            ("new_name", _) => self.items[choice.items["user"]].name.clone_from(&choice.name),
            ("new_url", _) => self.items[choice.items["hook"]].secrets.push(secret_in(&body)),
            ("new_password", Some((person, _))) => self.items[person].secrets.push(password_for(choice)),
            ("new_password", None) => {
                let user = &self.items[choice.items["reset_link"]].user;
                let person = self.indexes(|item| item.id == *user)[0];
                self.items[person].secrets.push(password_for(choice));
                self.sessions.remove(&person);
            }
            ("second_factor", Some((person, session))) => {
                let Some(shown) = response(&session, "POST /v1/second-factor/totp", body.clone()).await
                else {
                    return;
                };
                let secret = BASE32_NOPAD.decode(text(&shown["secret"]).as_bytes()).unwrap();
                let now = UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
                body["code"] = TotpSecret(secret.try_into().unwrap()).code_at(now).into();
                let added = response(&session, "PUT /v1/second-factor/totp", body).await.unwrap_or_default();
                if let Some(code) = added["recovery_codes"][0].as_str() {
                    self.items[person].recovery_code = Some(code.to_owned());
                }
            }
            _ => panic!("the test can't record a {change}"),
        }
    }
}
