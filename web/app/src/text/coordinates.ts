import { plainCode } from "./typed";

const part = String.raw`([-+]?\d+(?:\.\d+)?)\s*°?\s*`;
const pair = new RegExp(String.raw`^(?:geo:)?${part}([NS])?(?:\s*[,;]\s*|\s+)${part}([EW])?$`, "i");

/** Reads degrees as maps copy them: "52.5163, 13.3777" or "33.86° S, 151.21° E". */
export function parseCoordinates(text: string): { latitude: number; longitude: number } | undefined {
  const match = pair.exec(plainCode(text));
  if (!match) return undefined;
  const degrees = (value?: string, side?: string) => Number(value) * (/[SW]/i.test(side ?? "") ? -1 : 1);
  const [latitude, longitude] = [degrees(match[1], match[2]), degrees(match[3], match[4])];
  return Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180 ? { latitude, longitude } : undefined;
}
