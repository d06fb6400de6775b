/** The form in which texts are compared when people search: without case, accents and differences of encoding. */
export const fold = (text: string): string => text.normalize("NFKD").replace(/\p{Diacritic}/gu, "").toLowerCase().normalize("NFC");
