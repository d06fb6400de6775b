/** Suggests user names. Functions without side effects. */

const SHORTEST = 3;
const LONGEST = 32;
/** Stands in for a name in a script that has no entry below. */
const FALLBACK = "user";

/** Letters that are not just a Latin letter with an accent. Each word is a letter, followed by its spelling in ASCII. */
const SPELLINGS = new Map(
  [
    "äae öoe üue ßss æae œoe øo łl đd ðd þth ıi ħh əe",
    "аa бb вv гg ґg дd ђdj еe єye жzh зz иi іi їyi йy јj кk лl љlj мm нn њnj оo пp рr сs тt ћc уu фf хkh цts чch џdz шsh щshch ъ ыy ь эe юyu яya",
    "αa βv γg δd εe ζz ηi θth ιi κk λl μm νn ξx οo πp ρr σs ςs τt υy φf χch ψps ωo",
  ]
    .flatMap((row) => row.split(" "))
    .map((word) => [word[0]!, word.slice(1)]),
);

const spell = (text: string): string => [...text].map((letter) => SPELLINGS.get(letter) ?? letter).join("");

/** The first and the last word of a real name, such as `ada.lovelace`. `number` completes a name that would be too short. */
export function suggestName(realName: string, number: number): string {
  if (!realName.trim()) return "";
  // Twice: before the accents are split off, for "ä", and after, for "ά".
  const latin = spell(spell(realName.normalize("NFKC").toLowerCase().replace(/ο[υύ]/g, "ou")).normalize("NFD"));
  const words = latin
    .split(/[\s.]+/)
    .map((word) => word.replace(/[^a-z0-9_-]/g, ""))
    .filter((word) => /[a-z0-9]/.test(word));
  const name = (words.length > 1 ? `${words[0]}.${words.at(-1)}` : (words[0] ?? "")).slice(0, LONGEST).replace(/[._-]+$/, "");
  return name.length >= SHORTEST ? name : `${name || FALLBACK}${number}`;
}

/** Another name for one that is taken: it ends with `number`, instead of the digits that it had. */
export function anotherName(taken: string, number: number): string {
  const stem = taken.toLowerCase().replace(/\d+$/, "") || FALLBACK;
  const name = stem.slice(0, LONGEST - String(number).length) + number;
  return name === taken ? anotherName(taken, number + 1) : name;
}
