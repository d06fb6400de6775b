<script lang="ts">
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { date, nameOf, roomNameOf } from "../format.js";
  import AdminIcon from "../parts/AdminIcon.svelte";
  import type { Invitation, RoomName } from "../resources.js";
  import { words } from "../texts/invitations.js";

  /** `rooms`: those that the title does not name. */
  let { invitation, title, rooms, onrevoke }: { invitation: Invitation; title: string; rooms: RoomName[]; onrevoke: () => void } = $props();
  const { created_by, created_at, expires_at, uses, max_uses, used_by, email } = $derived(invitation);
  const isUsedUp = $derived(uses >= (max_uses ?? Infinity));
  const id = $props.id();
</script>

<li>
  <span class="emblem">
    {#if email}<AdminIcon name="mail" />{:else}<Icon name="link" />{/if}
  </span>
  <div class="grow" {id}>
    <p class="line wrap">
      <bdi class="title">{title}</bdi>{#if invitation.guest}<span class="tag">{t.guest}</span>{/if}<span
        class="tag"
        class:accent={!isUsedUp}
      >
        {isUsedUp ? words.usedUp : words.uses(uses, max_uses)}
      </span>
    </p>
    <p class="help">{words.createdBy(created_by && nameOf(created_by))}, {date(created_at)} · {t.validUntil(moment(expires_at))}</p>
    {#if invitation.mail_failed && !isUsedUp}<p class="note warn">{words.mailFailed}</p>{/if}
    {#if rooms.length}<p class="help">{t.rooms}: {rooms.map(roomNameOf).join(", ")}</p>{/if}
    {#if used_by.length}<p class="help">
        {words.usedBy}
        {used_by.map(nameOf).join(", ")}{uses > used_by.length ? ` ${t.andMore(uses - used_by.length)}` : ""}
      </p>{/if}
  </div>
  {#if !isUsedUp}<button class="button small danger" type="button" aria-describedby={id} onclick={onrevoke}>{t.revoke}</button>{/if}
</li>

<style>
  .line {
    row-gap: 0;
  }
</style>
