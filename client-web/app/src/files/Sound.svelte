<script lang="ts">
  import type { FileInfo, FilePlace } from "@rookery/sdk";
  import { playing } from "../lib/files/playing.js";

  let { file, place, onfail }: { file: FileInfo; place: Omit<FilePlace, "file">; onfail: () => void } = $props();
</script>

<audio controls aria-label={file.name} {@attach playing(place, file, onfail)}></audio>

<style>
  audio {
    flex: 1;
    min-width: 0;
    height: 40px;
  }
</style>
