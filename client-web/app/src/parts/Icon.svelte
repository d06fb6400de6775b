<script lang="ts" module>
  // Each from its own file: the package has thousands.
  import Archive from "lucide/dist/esm/icons/archive.mjs";
  import ArrowDown from "lucide/dist/esm/icons/arrow-down.mjs";
  import ArrowLeft from "lucide/dist/esm/icons/arrow-left.mjs";
  import ArrowUp from "lucide/dist/esm/icons/arrow-up.mjs";
  import AtSign from "lucide/dist/esm/icons/at-sign.mjs";
  import AudioLines from "lucide/dist/esm/icons/audio-lines.mjs";
  import Ban from "lucide/dist/esm/icons/ban.mjs";
  import Bell from "lucide/dist/esm/icons/bell.mjs";
  import BellOff from "lucide/dist/esm/icons/bell-off.mjs";
  import Bookmark from "lucide/dist/esm/icons/bookmark.mjs";
  import BookmarkCheck from "lucide/dist/esm/icons/bookmark-check.mjs";
  import Camera from "lucide/dist/esm/icons/camera.mjs";
  import Check from "lucide/dist/esm/icons/check.mjs";
  import ChevronLeft from "lucide/dist/esm/icons/chevron-left.mjs";
  import ChevronRight from "lucide/dist/esm/icons/chevron-right.mjs";
  import CircleAlert from "lucide/dist/esm/icons/circle-exclamation-point.mjs";
  import Clock from "lucide/dist/esm/icons/clock.mjs";
  import Compass from "lucide/dist/esm/icons/compass.mjs";
  import Copy from "lucide/dist/esm/icons/copy.mjs";
  import CornerUpLeft from "lucide/dist/esm/icons/corner-up-left.mjs";
  import DoorClosed from "lucide/dist/esm/icons/door-closed.mjs";
  import Download from "lucide/dist/esm/icons/download.mjs";
  import Ellipsis from "lucide/dist/esm/icons/ellipsis.mjs";
  import Eye from "lucide/dist/esm/icons/eye.mjs";
  import File from "lucide/dist/esm/icons/file.mjs";
  import Flag from "lucide/dist/esm/icons/flag.mjs";
  import Folder from "lucide/dist/esm/icons/folder.mjs";
  import Forward from "lucide/dist/esm/icons/forward.mjs";
  import Hash from "lucide/dist/esm/icons/hash.mjs";
  import History from "lucide/dist/esm/icons/rotate-ccw-clock.mjs";
  import Image from "lucide/dist/esm/icons/image.mjs";
  import Inbox from "lucide/dist/esm/icons/inbox.mjs";
  import Info from "lucide/dist/esm/icons/info.mjs";
  import Keyboard from "lucide/dist/esm/icons/keyboard.mjs";
  import Link from "lucide/dist/esm/icons/link.mjs";
  import ListFilter from "lucide/dist/esm/icons/list-filter.mjs";
  import Lock from "lucide/dist/esm/icons/lock.mjs";
  import LogOut from "lucide/dist/esm/icons/log-out.mjs";
  import Megaphone from "lucide/dist/esm/icons/megaphone.mjs";
  import MessageCircle from "lucide/dist/esm/icons/message-circle.mjs";
  import MessagesSquare from "lucide/dist/esm/icons/messages-square.mjs";
  import Paperclip from "lucide/dist/esm/icons/paperclip.mjs";
  import Pencil from "lucide/dist/esm/icons/pencil.mjs";
  import Pin from "lucide/dist/esm/icons/pin.mjs";
  import PinOff from "lucide/dist/esm/icons/pin-off.mjs";
  import Pause from "lucide/dist/esm/icons/pause.mjs";
  import Play from "lucide/dist/esm/icons/play.mjs";
  import Plus from "lucide/dist/esm/icons/plus.mjs";
  import Search from "lucide/dist/esm/icons/search.mjs";
  import SendHorizontal from "lucide/dist/esm/icons/send-horizontal.mjs";
  import Settings from "lucide/dist/esm/icons/settings.mjs";
  import Shield from "lucide/dist/esm/icons/shield.mjs";
  import SmilePlus from "lucide/dist/esm/icons/face-slightly-smiling-plus.mjs";
  import Smile from "lucide/dist/esm/icons/face-slightly-smiling.mjs";
  import Star from "lucide/dist/esm/icons/star.mjs";
  import SunMoon from "lucide/dist/esm/icons/sun-moon.mjs";
  import Trash from "lucide/dist/esm/icons/trash.mjs";
  import TriangleAlert from "lucide/dist/esm/icons/triangle-exclamation-point.mjs";
  import UserPlus from "lucide/dist/esm/icons/user-plus.mjs";
  import Users from "lucide/dist/esm/icons/users.mjs";
  import Video from "lucide/dist/esm/icons/video.mjs";
  import X from "lucide/dist/esm/icons/x.mjs";
  import ZoomIn from "lucide/dist/esm/icons/zoom-in.mjs";
  import ZoomOut from "lucide/dist/esm/icons/zoom-out.mjs";

  const ICONS = {
    block: Ban,
    call: Video,
    filter: ListFilter,
    inbox: Inbox,
    info: Info,
    keys: Keyboard,
    section: Folder,
    up: ArrowUp,
    admin: Shield,
    announce: Megaphone,
    archive: Archive,
    attach: Paperclip,
    back: ArrowLeft,
    bell: Bell,
    bookmark: Bookmark,
    bookmarked: BookmarkCheck,
    browse: Compass,
    camera: Camera,
    check: Check,
    clock: Clock,
    close: X,
    copy: Copy,
    door: DoorClosed,
    down: ArrowDown,
    download: Download,
    edit: Pencil,
    error: CircleAlert,
    file: File,
    flag: Flag,
    forward: Forward,
    hash: Hash,
    history: History,
    invite: UserPlus,
    leave: LogOut,
    left: ChevronLeft,
    link: Link,
    lock: Lock,
    mention: AtSign,
    message: MessageCircle,
    more: Ellipsis,
    muted: BellOff,
    pause: Pause,
    people: Users,
    picture: Image,
    pin: Pin,
    play: Play,
    plus: Plus,
    react: SmilePlus,
    reply: CornerUpLeft,
    right: ChevronRight,
    search: Search,
    send: SendHorizontal,
    settings: Settings,
    smile: Smile,
    sound: AudioLines,
    star: Star,
    theme: SunMoon,
    thread: MessagesSquare,
    trash: Trash,
    unpin: PinOff,
    unread: Eye,
    warn: TriangleAlert,
    zoomIn: ZoomIn,
    zoomOut: ZoomOut,
  };
  export type IconName = keyof typeof ICONS;
</script>

<script lang="ts">
  let { name, size = 18, filled = false }: { name: IconName; size?: number; filled?: boolean } = $props();
</script>

<svg
  viewBox="0 0 24 24"
  width="{size / 16}em"
  height="{size / 16}em"
  fill={filled ? "currentColor" : "none"}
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
    font-size: 1rem;
  }
</style>
