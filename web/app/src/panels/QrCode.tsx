import { useMemo } from "preact/hooks";
import { encode } from "uqr";
import { t } from "../text/language";

/** It is black on white in every theme, with the margin of four modules that scanners need. */
export function QrCode({ link }: { link: string }) {
  const { size, data } = useMemo(() => encode(link, { ecc: "M", border: 4 }), [link]);
  const modules = data.flatMap((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  return (
    <svg class="qr-code" role="img" aria-label={t("QR code")} viewBox={`0 0 ${size} ${size}`} shape-rendering="crispEdges">
      <rect width={size} height={size} fill="#fff" />
      <path d={modules} fill="#000" />
    </svg>
  );
}
