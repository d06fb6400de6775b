//! The public items of a Rust crate with their signatures, fields, variants and traits.
//!
//! Parsed with `syn`, since rustdoc writes JSON only on nightly. An item may move or be renamed if
//! `pub use new::NewName as OldName` keeps the old name. Types are listed without their path, and parameters without
//! their name, so both may change.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::{
    Fields, FnArg, ImplItem, Item, ItemMacro, ReceiverKind, ReturnType, Signature, TraitItem, UseTree,
    Visibility,
};

/// Lists the exports of the crate in `folder`, with `name` as the first part of each path.
///
/// # Panics
/// When a source can't be read or holds something that is not understood.
pub(crate) fn lines(folder: &Path, name: &str) -> BTreeSet<String> {
    let mut sources = Sources::default();
    sources.load(&folder.join("src"), "lib", Vec::new());
    let mut exports = Exports { sources: &sources, lines: BTreeSet::new(), renamed: BTreeSet::new() };
    exports.module(&[], name);
    exports.finish()
}

/// Whether an item is behind `#[cfg(test)]`.
pub(crate) fn is_for_tests(item: &Item) -> bool {
    let attributes = match item {
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => return false,
    };
    attributes.iter().any(|attribute| attribute.path().is_ident("cfg") && text(attribute).contains("(test)"))
}

/// The path of a module, without the crate's name.
type Place = Vec<String>;

/// The items of each module.
#[derive(Default)]
struct Sources(BTreeMap<Place, Vec<Item>>);

/// What a path leads to.
enum Target<'a> {
    Module(Place),
    Item(Place, &'a Item),
    /// Something of another crate.
    Foreign(String),
}

impl Sources {
    /// Reads a module's file and those of its submodules.
    fn load(&mut self, folder: &Path, file: &str, place: Place) {
        let path = folder.join(file).with_extension("rs");
        let source = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let items =
            syn::parse_file(&source).unwrap_or_else(|error| panic!("{}: {error}", path.display())).items;
        let below = if place.is_empty() { folder.to_owned() } else { folder.join(file) };
        self.insert(&below, place, items);
    }

    fn insert(&mut self, folder: &Path, place: Place, items: Vec<Item>) {
        let mut kept = Vec::new();
        for item in items.into_iter().filter(|item| !is_for_tests(item)) {
            match &item {
                Item::Mod(module) => {
                    let name = module.ident.to_string();
                    let below = [&place[..], std::slice::from_ref(&name)].concat();
                    match &module.content {
                        Some((_, items)) => self.insert(&folder.join(&name), below, items.clone()),
                        None => self.load(folder, &name, below),
                    }
                    kept.push(item);
                }
                Item::Macro(call) if call.ident.is_none() => kept.extend(expand(&kept, call)),
                _ => kept.push(item),
            }
        }
        self.0.insert(place, kept);
    }

    /// Resolves a path from within a module, following `use` declarations.
    fn find(&self, from: &[String], path: &[String]) -> Target<'_> {
        let Some((first, rest)) = path.split_first() else { return Target::Module(from.to_vec()) };
        match first.as_str() {
            "crate" => return self.find(&[], rest),
            "self" => return self.find(from, rest),
            "super" => return self.find(&from[..from.len() - 1], rest),
            _ => {}
        }
        let items = self.0.get(from).map_or(&[][..], Vec::as_slice);
        if let Some(item) = items.iter().find(|item| name_of(item).as_ref() == Some(first)) {
            let below = [from, std::slice::from_ref(first)].concat();
            return match item {
                Item::Mod(_) => self.find(&below, rest),
                _ => Target::Item(from.to_vec(), item),
            };
        }
        let uses = items.iter().filter_map(|item| if let Item::Use(item) = item { Some(item) } else { None });
        for (leads, known_as) in uses.flat_map(|item| paths(&item.tree)) {
            if known_as.as_ref() == Some(first) && leads != path {
                return self.find(from, &[&leads[..], rest].concat());
            }
        }
        Target::Foreign(path.join("::"))
    }

    /// All `impl` blocks of a type, in any module.
    fn implementations(&self, place: &[String], name: &str) -> impl Iterator<Item = &syn::ItemImpl> {
        let all = self.0.iter().flat_map(|(from, items)| items.iter().map(move |item| (from, item)));
        all.filter_map(move |(from, item)| {
            let Item::Impl(block) = item else { return None };
            let syn::Type::Path(target) = &*block.self_ty else { return None };
            let path: Vec<String> = target.path.segments.iter().map(|one| one.ident.to_string()).collect();
            let is_it = matches!(self.find(from, &path), Target::Item(at, found)
                if at == place && name_of(found).is_some_and(|found| found == name));
            is_it.then_some(block)
        })
    }
}

/// Collects the lines of one crate.
struct Exports<'a> {
    sources: &'a Sources,
    lines: BTreeSet<String>,
    /// Items that are exported under another name: the defined one and that one.
    renamed: BTreeSet<(String, String)>,
}

impl Exports<'_> {
    fn say(&mut self, line: impl Into<String>) {
        self.lines.insert(line.into());
    }

    fn module(&mut self, place: &[String], path: &str) {
        self.say(format!("mod {path}"));
        let sources = self.sources;
        for item in &sources.0[place] {
            match item {
                Item::Use(item) if is_public(&item.vis) => {
                    for (leads, known_as) in paths(&item.tree) {
                        self.reexport(place, path, &leads, known_as.as_deref());
                    }
                }
                Item::Use(_) | Item::Impl(_) => {}
                Item::Mod(module) if is_public(&module.vis) => {
                    let name = module.ident.to_string();
                    self.module(&[place, std::slice::from_ref(&name)].concat(), &format!("{path}::{name}"));
                }
                _ => {
                    if let Some(name) = name_of(item) {
                        self.item(place, item, &format!("{path}::{name}"));
                    }
                }
            }
        }
    }

    /// Lists what a `pub use` exports; `known_as` is missing for `*`.
    fn reexport(&mut self, place: &[String], path: &str, leads: &[String], known_as: Option<&str>) {
        match (self.sources.find(place, leads), known_as) {
            (Target::Module(module), None) => self.module(&module, path),
            (Target::Module(module), Some(name)) => self.module(&module, &format!("{path}::{name}")),
            (Target::Item(at, item), Some(name)) => {
                let defined = name_of(item).expect("found by its name");
                if defined != name {
                    self.renamed.insert((defined, name.to_owned()));
                }
                self.item(&at, item, &format!("{path}::{name}"));
            }
            (Target::Item(..), None) => panic!("{}::* of something else than a module", leads.join("::")),
            (Target::Foreign(leads), name) => {
                self.say(format!("use {leads} as {path}::{}", name.unwrap_or("*")))
            }
        }
    }

    fn item(&mut self, place: &[String], item: &Item, path: &str) {
        match item {
            Item::Const(item) if is_public(&item.vis) => {
                self.say(format!("const {path}: {}", text(&item.ty)))
            }
            Item::Static(item) if is_public(&item.vis) => {
                self.say(format!("static {path}: {}", text(&item.ty)))
            }
            Item::Type(item) if is_public(&item.vis) => self.say(format!("type {path} = {}", text(&item.ty))),
            Item::Fn(item) if is_public(&item.vis) => self.say(signature(&item.sig, path)),
            Item::Trait(item) if is_public(&item.vis) => {
                self.say(format!("trait {path}{}", text(&item.generics)));
                for method in &item.items {
                    if let TraitItem::Fn(method) = method {
                        self.say(signature(&method.sig, &format!("{path}::{}", method.sig.ident)));
                    }
                }
            }
            Item::Struct(item) if is_public(&item.vis) => {
                self.say(format!("struct {path}{}", text(&item.generics)));
                self.fields(&item.fields, path, false);
                self.traits(place, &item.ident.to_string(), &item.attrs, path);
            }
            Item::Enum(item) if is_public(&item.vis) => {
                self.say(format!("enum {path}{}", text(&item.generics)));
                for variant in &item.variants {
                    let path = format!("{path}::{}", variant.ident);
                    self.say(&path);
                    self.fields(&variant.fields, &path, true);
                }
                self.traits(place, &item.ident.to_string(), &item.attrs, path);
            }
            Item::Union(_) | Item::TraitAlias(_) => panic!("{path} is not understood"),
            _ => {}
        }
    }

    fn fields(&mut self, fields: &Fields, path: &str, are_public: bool) {
        for (place, field) in fields.iter().enumerate() {
            if are_public || is_public(&field.vis) {
                let name = field.ident.as_ref().map_or_else(|| place.to_string(), ToString::to_string);
                self.say(format!("{path}.{name}: {}", text(&field.ty)));
            }
        }
    }

    /// Lists the methods, constants and traits of a type.
    fn traits(&mut self, place: &[String], name: &str, attributes: &[syn::Attribute], path: &str) {
        for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("derive")) {
            let derived = attribute
                .parse_args_with(syn::punctuated::Punctuated::<syn::Path, syn::Token![,]>::parse_terminated);
            for derived in derived.expect("it compiles") {
                self.say(format!("{path} is {}", text(&derived)));
            }
        }
        let sources = self.sources;
        for block in sources.implementations(place, name) {
            if let Some((implemented, _)) = &block.trait_ {
                // Users can't tell a derived trait from one written by hand.
                self.say(format!("{path} is {}", text(implemented).replace("<'de>", "")));
                continue;
            }
            for item in &block.items {
                match item {
                    ImplItem::Fn(item) if is_public(&item.vis) => {
                        self.say(signature(&item.sig, &format!("{path}::{}", item.sig.ident)));
                    }
                    ImplItem::Const(item) if is_public(&item.vis) => {
                        self.say(format!("const {path}::{}: {}", item.ident, text(&item.ty)));
                    }
                    _ => {}
                }
            }
        }
    }

    /// Repeats each line that mentions a renamed item with its other name: signatures that were released mention that.
    fn finish(self) -> BTreeSet<String> {
        let Self { mut lines, renamed, .. } = self;
        for (present, old) in renamed {
            let words = |line: &String| {
                line.split_inclusive(|sign: char| !sign.is_alphanumeric() && sign != '_')
                    .map(|word| match word.strip_prefix(present.as_str()) {
                        Some(rest)
                            if !rest.starts_with(|sign: char| sign.is_alphanumeric() || sign == '_') =>
                        {
                            format!("{old}{rest}")
                        }
                        _ => word.to_owned(),
                    })
                    .collect::<String>()
            };
            let old_lines: Vec<String> = lines.iter().map(words).collect();
            lines.extend(old_lines);
        }
        lines
    }
}

/// The paths that a `use` imports, each with its local name; without a name for `*`.
fn paths(tree: &UseTree) -> Vec<(Vec<String>, Option<String>)> {
    match tree {
        UseTree::Path(path) => {
            let first = path.ident.to_string();
            let below = paths(&path.tree).into_iter();
            below
                .map(|(rest, name)| {
                    // `a::{self}` is `a`.
                    let is_itself = rest == ["self"];
                    let name =
                        if is_itself && name.as_deref() == Some("self") { Some(first.clone()) } else { name };
                    let rest = if is_itself { Vec::new() } else { rest };
                    ([vec![first.clone()], rest].concat(), name)
                })
                .collect()
        }
        UseTree::Name(name) => vec![(vec![name.ident.to_string()], Some(name.ident.to_string()))],
        UseTree::Rename(name) => vec![(vec![name.ident.to_string()], Some(name.rename.to_string()))],
        UseTree::Glob(_) => vec![(Vec::new(), None)],
        UseTree::Group(group) => group.items.iter().flat_map(paths).collect(),
    }
}

/// Expands a call of one of the module's own macros. Only patterns of attributes and one `$name:ident` are supported.
fn expand(items: &[Item], call: &ItemMacro) -> Vec<Item> {
    let called = call.mac.path.get_ident().map(ToString::to_string);
    let rules = items.iter().find_map(|item| match item {
        Item::Macro(rules) if rules.ident.as_ref().map(ToString::to_string) == called => Some(rules),
        _ => None,
    });
    let Some(rules) = rules else { return Vec::new() };
    let groups: Vec<Group> = rules
        .mac
        .tokens
        .clone()
        .into_iter()
        .filter_map(|token| match token {
            TokenTree::Group(group) => Some(group),
            _ => None,
        })
        .collect();
    let name = call.mac.tokens.clone().into_iter().last();
    let ([pattern, body], Some(name)) = (&groups[..], name) else {
        panic!("{} makes items in a way that is not understood", text(&call.mac.path))
    };
    assert!(text(pattern).ends_with("$name:ident)"), "{} is not understood", text(pattern));
    let body = replace(body.stream(), &name);
    syn::parse2::<syn::File>(body).expect("the macro makes items").items
}

/// Replaces `$name` in a macro's body, and drops repetitions.
fn replace(tokens: TokenStream, name: &TokenTree) -> TokenStream {
    let mut replaced = TokenStream::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Punct(sign) if sign.as_char() == '$' => {
                if let Some(TokenTree::Group(_)) = tokens.next() {
                    // `$(…)*`
                    tokens.next();
                } else {
                    replaced.extend([name.clone()]);
                }
            }
            TokenTree::Group(group) => {
                let inner = Group::new(group.delimiter(), replace(group.stream(), name));
                replaced.extend([TokenTree::Group(inner)]);
            }
            other => replaced.extend([other]),
        }
    }
    replaced
}

fn name_of(item: &Item) -> Option<String> {
    let name = match item {
        Item::Const(item) => &item.ident,
        Item::Enum(item) => &item.ident,
        Item::Fn(item) => &item.sig.ident,
        Item::Mod(item) => &item.ident,
        Item::Static(item) => &item.ident,
        Item::Struct(item) => &item.ident,
        Item::Trait(item) => &item.ident,
        Item::Type(item) => &item.ident,
        _ => return None,
    };
    Some(name.to_string())
}

fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

fn signature(signature: &Signature, path: &str) -> String {
    let Signature { constness, asyncness, generics, inputs, output, .. } = signature;
    let inputs: Vec<String> = inputs
        .iter()
        .map(|input| match input {
            FnArg::Receiver(receiver) => match &receiver.kind {
                ReceiverKind::Value => "self".to_owned(),
                ReceiverKind::Typed(_, ty) => text(ty).replace("Self", "self"),
                _ => text(receiver),
            },
            FnArg::Typed(input) => text(&input.ty),
        })
        .collect();
    let output = match output {
        ReturnType::Default => String::new(),
        ReturnType::Type(_, output) => format!(" -> {}", text(output)),
    };
    let (before, bounds) = (text(&quote!(#constness #asyncness fn)), text(&generics.where_clause));
    format!("{before} {path}{}({}){output}{bounds}", text(generics), inputs.join(", "))
}

/// Source text in a normal form: little white space, and names without their path.
fn text(tokens: &impl ToTokens) -> String {
    let mut text = String::new();
    write(tokens.to_token_stream(), &mut text);
    text
}

fn write(tokens: TokenStream, text: &mut String) {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let is_colon =
        |place: usize| matches!(tokens.get(place), Some(TokenTree::Punct(sign)) if sign.as_char() == ':');
    let mut place = 0;
    while place < tokens.len() {
        match &tokens[place] {
            // `path::` before a name.
            TokenTree::Ident(_)
                if is_colon(place + 1)
                    && is_colon(place + 2)
                    && matches!(tokens.get(place + 3), Some(TokenTree::Ident(_))) =>
            {
                place += 3;
                continue;
            }
            TokenTree::Group(group) => {
                let (open, close) = match group.delimiter() {
                    proc_macro2::Delimiter::Parenthesis => ("(", ")"),
                    proc_macro2::Delimiter::Bracket => ("[", "]"),
                    proc_macro2::Delimiter::Brace => ("{", "}"),
                    proc_macro2::Delimiter::None => ("", ""),
                };
                text.push_str(open);
                write(group.stream(), text);
                text.push_str(close);
            }
            TokenTree::Punct(sign) => {
                text.push(sign.as_char());
                if ",+;".contains(sign.as_char()) && place + 1 < tokens.len() {
                    text.push(' ');
                }
            }
            other => {
                if text.ends_with(|sign: char| sign.is_alphanumeric() || sign == '_' || sign == '>') {
                    text.push(' ');
                }
                text.push_str(&other.to_string());
            }
        }
        place += 1;
    }
}
