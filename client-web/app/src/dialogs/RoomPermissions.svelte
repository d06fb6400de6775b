<script lang="ts">
  import type { ListedRoom, RoomPermission, RoomPermissions } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { SMALL_ROOM } from "../lib/markup/mentions.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/permissions.js";

  type Action = keyof RoomPermissions;

  /** Administrators change the permissions, and members read them. */
  let { room }: { room: ListedRoom } = $props();
  const id = $props.id();
  const DEFAULTS: Required<RoomPermissions> = { post: "members", pin: "admins", invite: "admins", mention_all: "default" };
  const ACTIONS = Object.keys(DEFAULTS) as Action[];
  const attempt = new Attempt(() => (attempt.told = t.saved));
  /** The choices that the server has not answered yet. */
  const unsaved = $state<RoomPermissions>({});
  /** Arrow keys choose one value after the other, and the last one has to win. */
  let queue = Promise.resolve();

  const valueOf = (action: Action): RoomPermission => unsaved[action] ?? room.permissions?.[action] ?? DEFAULTS[action];
  const nameOf = (value: RoomPermission): string => (value === "default" ? words.bySize(SMALL_ROOM) : words[value]);
  const helps: Partial<Record<Action, string>> = $derived({
    post: valueOf("post") === "admins" ? words.announcementHelp : "",
    invite: valueOf("invite") === "members" ? words.inviteHelp : "",
  });

  function choose(action: Action, value: RoomPermission) {
    const roomId = room.id;
    unsaved[action] = value;
    queue = queue.then(async () => {
      await attempt.run(async () => {
        const { permissions = {} } = await chat.rookery.rest.changeRoomPermissions(roomId, {
          [action]: value === DEFAULTS[action] ? "default" : value,
        });
        const listed = chat.rookery.room(roomId);
        if (listed) chat.learnRoomNow({ ...listed, permissions });
      });
      if (unsaved[action] === value) delete unsaved[action];
    });
  }
</script>

<section class="form part" aria-labelledby={id}>
  <div class="line">
    <h3 class="grow" {id}>{words.permissions}</h3>
    <p class="soft tiny" role="status">{attempt.told}</p>
  </div>
  {#if room.role === "member"}
    <dl>
      {#each ACTIONS as action (action)}<dt class="soft">{words.actions[action]}</dt>
        <dd>{nameOf(valueOf(action))}</dd>{/each}
    </dl>
  {:else}
    {#each ACTIONS as action (action)}
      <div class="field">
        <label for="{id}-{action}">{words.actions[action]}</label>
        <select
          class="input"
          id="{id}-{action}"
          aria-describedby={helps[action] ? `${id}-${action}-help` : undefined}
          bind:value={() => valueOf(action), (value) => choose(action, value)}
        >
          {#each new Set<RoomPermission>(["members", DEFAULTS[action], "admins"]) as value (value)}<option {value}>
              {nameOf(value)}
            </option>{/each}
        </select>
        {#if helps[action]}<small id="{id}-{action}-help">{helps[action]}</small>{/if}
      </div>
    {/each}
    <Failure error={attempt.failure} />
  {/if}
</section>

<style>
  h3 {
    font-size: var(--text-l);
    font-weight: 650;
  }
  dl {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: var(--s1) var(--s3);
    margin: 0;
    font-size: var(--text-m);
  }
  dd {
    margin: 0;
  }
</style>
