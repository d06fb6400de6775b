/**
 * A view is a list, such as the inbox, that stays beside the conversations which it opens. A new view needs a name in `VIEWS`, a
 * component around `ListView.svelte`, and a line in `Shell.svelte`.
 */
import { tick, untrack } from "svelte";
import { chat } from "../lib/chat.svelte.js";
import { recoverFocus } from "../lib/composer/fields.js";
import { roomHref, router, threadHref, viewHref, VIEWS, type Route, type View } from "../lib/navigation/route.svelte.js";
import { isNarrow } from "../lib/page/platform.js";
import { tab } from "../lib/storage/storage.js";

/** The URL names the conversation, so the tab keeps the view for a reload. */
const VIEW = "view";

/** What the open list does for the keys of the whole page. */
interface List {
  /** Opens the next or previous item, or the next or previous new one. */
  step(by: 1 | -1, toNew: boolean): void;
  focus(): void;
}

class Views {
  current = $state(VIEWS.find((view) => view === tab.get(VIEW)));
  /** The item that was opened last. */
  opened = $state.raw<{ key: string; href: string }>();
  list: List | undefined;
  #closesWithRoute = false;
  /** Where the user was before the view. */
  #before: Route | undefined;

  /** The list that a conversation leads back to. */
  get backHref(): string {
    return this.current ? viewHref(this.current) : "#/";
  }

  /** On a phone, the view is a page of its own. */
  open(view: View): void {
    if (isNarrow() || router.current.page !== "room") router.go(viewHref(view));
    else this.#show(view);
    if (view === this.current) this.list?.focus();
  }

  close(): void {
    if (router.current.page !== "view") return this.#show(undefined);
    const before = this.#before;
    if (before?.page !== "room" || !chat.room(before.room)) return router.go("#/");
    this.#closesWithRoute = true;
    router.go(before.thread ? threadHref(before.room, before.thread) : roomHref(before.room));
  }

  /** Closes the view when a link has been followed. Before that, it would uncover the room below a thread, which is then read. */
  closeAt(href: string): void {
    if (href === location.hash) this.close();
    else this.#closesWithRoute = true;
  }

  /** Follows the route for as long as the calling component exists. */
  followRoute(): void {
    $effect.pre(() => {
      const route = router.current;
      untrack(() => {
        if (route.page === "view") this.#show(route.view);
        else if (route.page === "rooms" || this.#closesWithRoute) this.#show(undefined);
        this.#closesWithRoute = false;
      });
    });
    $effect(() => void (this.current || (this.#before = router.current)));
  }

  #show(view: View | undefined): void {
    if (view !== this.current) this.opened = undefined;
    if (this.current && !view) void tick().then(() => recoverFocus());
    this.current = view;
    tab.set(VIEW, view ?? null);
  }
}

export const views = new Views();
