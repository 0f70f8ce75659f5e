const ring = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";
const bell = "M6 10a6 6 0 0 1 12 0v4l2 3H4l2-3zM10 20.5h4";
const mic = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21";
const video = "M5 6h8a2 2 0 0 1 2 2v8a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V8a2 2 0 0 1 2-2zM15 10.5l6-3.5v10l-6-3.5";
const person = "M6 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M3 20a6.5 6 0 0 1 13 0";
const strike = "M3 3l18 18";

// Outlines on a grid of 24 by 24.
const paths = {
  alert: `${ring}M12 7.5v5.5M12 16.5v.01`,
  archive: "M3 4h18v4H3zM5 8v12h14V8M10 12h4",
  back: "M20 12H4M10 6l-6 6 6 6",
  bell,
  bellOff: bell + strike,
  block: `${ring}M5.7 5.7l12.6 12.6`,
  camera: "M3 8h4l2-3h6l2 3h4v11H3zM8.5 13a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0",
  channel: "M4 10v4h4l9 5V5l-9 5zM8 14l1 6M20.5 10v4",
  chat: "M6 4h12a3 3 0 0 1 3 3v7a3 3 0 0 1-3 3H9l-6 4V7a3 3 0 0 1 3-3z",
  check: "M5 12.5l4.5 4.5L19 7",
  checks: "M1.5 12.5L6 17l9.5-10M11.5 15.5L13 17l9.5-10",
  clock: `${ring}M12 7v5l3 2`,
  close: "M6 6l12 12M18 6L6 18",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  devices: "M12 17H2M4 17V5h16v2M15 10h7v10h-7z",
  down: "M6 9l6 6 6-6",
  download: "M12 4v11M7 11l5 5 5-5M5 20h14",
  edit: "M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5",
  eye: "M2 12c5-9 15-9 20 0c-5 9-15 9-20 0zM9.5 12a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0",
  file: "M6 3h8l5 5v13H6zM14 3v5h5M9.5 13h6M9.5 17h6",
  forward: "M14 5l7 6.5-7 6.5v-4c-5 0-8 1-11 5c1-6 4-9.5 11-10z",
  globe: `${ring}M3 12h18M12 3c-5 5-5 13 0 18c5-5 5-13 0-18`,
  group: `${person}M16 4.7a3.5 3.5 0 0 1 0 6.6M18.5 15a6 6 0 0 1 3 5`,
  hangUp: "M2 13c5-5.5 15-5.5 20 0l-2 3.5-4-1.5v-2.5a12 12 0 0 0-8 0V15l-4 1.5z",
  image: "M4 4h16v16H4zM4 17l5-5 4 4 3-3 4 4M15 8.5v.01",
  info: `${ring}M12 11v5.5M12 7.5v.01`,
  key: "M3 16a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M10.7 12.8L20 3.5M16.5 7l3 3",
  link: "M10 14l4-4M11 7l1.5-1.5a4.2 4.2 0 0 1 6 6L17 13M13 17l-1.5 1.5a4.2 4.2 0 0 1-6-6L7 11",
  location: "M12 21c-4.5-4.5-7-8-7-11a7 7 0 0 1 14 0c0 3-2.5 6.5-7 11zM9.5 10a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0",
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  logout: "M10 4H5v16h5M10 12h11M17 8l4 4-4 4",
  mic,
  micOff: mic + strike,
  minus: "M5 12h14",
  moon: "M20 14.5A8.5 8.5 0 1 1 9.5 4A7 7 0 0 0 20 14.5z",
  more: "M11.3 5a.7.7 0 1 0 1.4 0a.7.7 0 1 0-1.4 0M11.3 12a.7.7 0 1 0 1.4 0a.7.7 0 1 0-1.4 0M11.3 19a.7.7 0 1 0 1.4 0a.7.7 0 1 0-1.4 0",
  newChat: "M6 4h12a3 3 0 0 1 3 3v7a3 3 0 0 1-3 3H9l-6 4V7a3 3 0 0 1 3-3zM12 7.5v6M9 10.5h6",
  next: "M9 6l6 6-6 6",
  pause: "M8 5v14M16 5v14",
  phone: "M4 4h4.5l1.5 5-2.5 1.5a12 12 0 0 0 6 6L15 14l5 1.5V20C11 20.5 3.5 13 4 4z",
  pin: "M8 3h8M9.5 3v6L6 15h12l-3.5-6V3M12 15v6",
  play: "M8 5l11 7-11 7z",
  plus: "M12 5v14M5 12h14",
  poll: "M5 20v-8M12 20V4M19 20V9",
  reply: "M10 5l-7 6.5 7 6.5v-4c5 0 8 1 11 5c-1-6-4-9.5-11-10z",
  retry: "M20 12a8 8 0 1 1-2.5-5.8L20 8.5M20 4v4.5h-4.5",
  qr: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 17v-3h3v3h3v3h-3M20 14v.01M14 20v.01",
  search: "M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0M15.5 15.5L20 20",
  send: "M4 4l17 8-17 8 3-8zM7 12h6",
  settings: "M4 7h9M17 7h3M4 17h3M11 17h9M13 7a2 2 0 1 0 4 0a2 2 0 1 0-4 0M7 17a2 2 0 1 0 4 0a2 2 0 1 0-4 0",
  smile: `${ring}M8.5 14.5a4.3 4.3 0 0 0 7 0M9 9.5v.5M15 9.5v.5`,
  star: "M12 3l2.8 5.9 6.2.8-4.6 4.4 1.2 6.4-5.6-3.2-5.6 3.2 1.2-6.4L3 9.7l6.2-.8z",
  status: "M14 3.2a9 9 0 0 1 6.7 11.1M18.5 18.2a9 9 0 0 1-13 0M3.3 14.3A9 9 0 0 1 10 3.2M8 12a4 4 0 1 0 8 0a4 4 0 1 0-8 0",
  timer: "M4.5 13.5a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0-15 0M12 9.5v4M9.5 2.5h5",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5",
  unlock: "M5 11h14v9H5zM8 11V7a4 4 0 0 1 7.7-1.5",
  user: "M8 8a4 4 0 1 0 8 0a4 4 0 1 0-8 0M5 20.5a7 6 0 0 1 14 0",
  userPlus: `${person}M19 8v6M16 11h6`,
  video,
  videoOff: video + strike,
};

export type IconName = keyof typeof paths;

/** An icon is decoration, unless it has a label. */
export function Icon({ name, size = 22, label }: { name: IconName; size?: number; label?: string }) {
  const meaning = label ? ({ role: "img", "aria-label": label } as const) : ({ "aria-hidden": true } as const);
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 24 24" width={size} height={size} {...meaning}>
      <path d={paths[name]} />
    </svg>
  );
}

interface IconButtonProps {
  icon: IconName;
  label: string;
  onClick: (event: MouseEvent) => void;
  class?: string;
  disabled?: boolean;
}

export function IconButton({ icon, label, class: extra = "", ...rest }: IconButtonProps) {
  return (
    <button type="button" class={`icon-button ${extra}`} aria-label={label} title={label} {...rest}>
      <Icon name={icon} />
    </button>
  );
}
