// Finds phone numbers. The numbering plans are large, so this loads when a text first has enough digits.
import { findPhoneNumbersInText, isSupportedCountry, parseDigits } from "libphonenumber-js/min";
import { blank, type Found } from "./links";

/** Without a country code, shorter numbers are mostly dates and amounts. */
const leastNationalDigits = 9;
/** Bounds the time for a text that is full of digits. */
const mostCharacters = 4000;
const ipAddress = /^(\d{1,3}\.){3}\d{1,3}$/;
/** With a time or a second date beside it, a date has enough digits for a number. */
const fullDate = /(?<![\d.])[0-3]?\d([./-])[01]?\d\1(?:19|20)\d\d(?!\d)/g;
const shortDateRange = /(?<![\d.])(?:\d\d?\.){2}\d\d ?[-–] ?(?:\d\d?\.){2}\d\d(?!\d)/g;

/** `region` says which numbers without a country code are valid. They are dialled as they are written, because it is only a guess. */
export function findPhones(text: string, region = ""): Found[] {
  const defaultCountry = isSupportedCountry(region) ? region : undefined;
  // The library would take the number after a comma for an extension.
  const separated = text.slice(0, mostCharacters).replace(/[,;]/g, "\n");
  const numbers = findPhoneNumbersInText(separated.replace(fullDate, blank).replace(shortDateRange, blank), { defaultCountry });
  return numbers.flatMap(({ number, startsAt: start, endsAt: end }) => {
    const written = text.slice(start, end);
    if (end === mostCharacters || ipAddress.test(written)) return [];
    if (/[+＋]/.test(written)) return { start, end, href: `tel:${number.number}` };

    const digits = parseDigits(written).slice(0, number.ext ? -number.ext.length : undefined);
    return digits.length >= leastNationalDigits ? { start, end, href: `tel:${digits}` } : [];
  });
}
