/** Writes the digits of any script as 0 to 9. Unicode keeps each set of ten together and in order. */
export function plainDigits(text: string): string {
  return text.replace(/[^\P{Nd}0-9]/gu, (digit) => {
    let value = 0;
    while (/\p{Nd}/u.test(String.fromCodePoint((digit.codePointAt(0) ?? 0) - value - 1))) value++;
    return String(value % 10);
  });
}

/** Reads a username, code or number as ASCII, whichever keyboard typed it. Pasting can add invisible marks of direction. */
export function plainCode(text: string): string {
  return plainDigits(text.normalize("NFKC")).replace(/\p{Cf}/gu, "").replace(/[\p{Pd}−ー]/gu, "-").replace(/[。٫]/g, ".").replace(/[、،]/g, ",").trim();
}
