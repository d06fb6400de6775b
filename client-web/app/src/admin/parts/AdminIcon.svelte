<script lang="ts" module>
  import AtSign from "lucide/dist/esm/icons/at-sign.mjs";
  import Bot from "lucide/dist/esm/icons/bot.mjs";
  import Flag from "lucide/dist/esm/icons/flag.mjs";
  import Hash from "lucide/dist/esm/icons/hash.mjs";
  import HeartPulse from "lucide/dist/esm/icons/heart-pulse.mjs";
  import KeyRound from "lucide/dist/esm/icons/key-round.mjs";
  import LogIn from "lucide/dist/esm/icons/log-in.mjs";
  import Mail from "lucide/dist/esm/icons/mail.mjs";
  import Plug from "lucide/dist/esm/icons/plug.mjs";
  import ScrollText from "lucide/dist/esm/icons/scroll-text.mjs";
  import Settings from "lucide/dist/esm/icons/settings.mjs";
  import Smile from "lucide/dist/esm/icons/face-slightly-smiling.mjs";
  import SquareSlash from "lucide/dist/esm/icons/square-slash.mjs";
  import UserPlus from "lucide/dist/esm/icons/user-plus.mjs";
  import Users from "lucide/dist/esm/icons/users.mjs";
  import Webhook from "lucide/dist/esm/icons/webhook.mjs";

  /** Apart from those of `Icon`, which every user loads. */
  const ICONS = {
    people: Users,
    invitations: UserPlus,
    reports: Flag,
    rooms: Hash,
    settings: Settings,
    health: HeartPulse,
    activity: ScrollText,
    integrations: Bot,
    backends: Plug,
    sso: LogIn,
    bot: Bot,
    incoming_webhook: Webhook,
    outgoing_webhook: Webhook,
    command: SquareSlash,
    key: KeyRound,
    mail: Mail,
    groups: AtSign,
    emoji: Smile,
  };
</script>

<script lang="ts">
  let { name, size = 18 }: { name: keyof typeof ICONS; size?: number } = $props();
</script>

<svg
  viewBox="0 0 24 24"
  width={size}
  height={size}
  fill="none"
  stroke="currentColor"
  stroke-width={size < 18 ? 2.1 : 1.8}
  stroke-linecap="round"
  stroke-linejoin="round"
  aria-hidden="true"
>
  {#each ICONS[name] as [tag, attributes]}<svelte:element this={tag} {...attributes} />{/each}
</svg>

<style>
  svg {
    display: block;
    flex: none;
  }
</style>
