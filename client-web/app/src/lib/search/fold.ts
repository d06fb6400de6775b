/** Latin letters that Unicode does not decompose, and what people type for them. The server's search has the same. */
const PLAIN: Record<string, string> = { æ: "ae", œ: "oe", ø: "o", đ: "d", ð: "d", ħ: "h", ł: "l", ŧ: "t", ı: "i", ß: "ss" };

/** Without case, accents and differences of encoding. Messages store keys in this form, so it must not change. */
export const withoutAccents = (text: string): string =>
  text
    .normalize("NFKD")
    .replace(/\p{Diacritic}/gu, "")
    .toLowerCase()
    .normalize("NFC");

/** The form in which texts are compared when people search: "Søren" as `soren`. */
export const fold = (text: string): string => withoutAccents(text).replace(/[^\0-~]/g, (letter) => PLAIN[letter] ?? letter);
