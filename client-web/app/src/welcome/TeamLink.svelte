<script lang="ts">
  import type { NewServerInvite } from "@rookery/sdk";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { isLocal, teamLink } from "../lib/people/teamlink.js";
  import Icon from "../parts/Icon.svelte";
  import { welcomeTexts as words } from "../texts/welcome.js";

  /** Shows an invitation link to the server, with a button that copies it. */
  let { invite }: { invite: NewServerInvite } = $props();
  const url = $derived(teamLink(invite.url, location.href));
  const id = $props.id();
  let field: HTMLInputElement;
  let told = $state("");

  async function copy() {
    try {
      await navigator.clipboard.writeText(url);
      told = t.linkCopied;
    } catch {
      // Such as on a page without TLS.
      field.select();
      told = words.copyYourself;
    }
  }
</script>

<div class="field">
  <label for={id}>{t.invitationLink}</label>
  <div class="line">
    <input class="input grow" {id} readonly value={url} bind:this={field} onfocus={() => field.select()} aria-describedby="{id}-help" />
    <button class="button" type="button" onclick={copy}><Icon name={told === t.linkCopied ? "check" : "copy"} size={16} />{t.copy}</button>
  </div>
  <small id="{id}-help">{words.linkWorks(moment(invite.expires_at), invite.max_uses)} <strong role="status">{told}</strong></small>
</div>
{#if isLocal(url)}<p class="note">{words.onlyThisComputer}</p>{/if}

<style>
  strong {
    color: var(--accent);
    font-weight: 600;
  }
  .input {
    text-overflow: ellipsis;
  }
  .note {
    background: var(--warn-wash);
    color: var(--warn);
  }
</style>
