import type { CSSProperties } from "preact";
import { useState } from "preact/hooks";
import { t } from "../text/language";

/** Lets only one recording play. A call has a stream instead of a `src`, and goes on. */
export function pauseOthers({ currentTarget }: Event): void {
  for (const other of document.querySelectorAll<HTMLMediaElement>(":is(audio, video)[src]")) {
    if (other !== currentTarget) other.pause();
  }
}

interface Props {
  url: string | undefined;
  label: string;
  class?: string;
  style?: CSSProperties;
  autoplay?: boolean;
  /** Offered if the browser cannot play the video. */
  save?: () => void;
}

export function VideoPlayer({ url, label, class: extra = "", style, autoplay, save }: Props) {
  const [unplayable, setUnplayable] = useState<string>();
  if (url && unplayable === url) {
    return (
      <div class={`unplayable ${extra}`} style={style}>
        <p role="alert">{t("This browser cannot play this video.")}</p>
        {save && <button type="button" class="button" onClick={save}>{t("Save")}</button>}
      </div>
    );
  }

  const giveUp = () => setUnplayable(url);
  // A browser without a decoder for the picture, as for HEVC, reports no error and plays the sound alone.
  const checkPicture = ({ currentTarget }: { currentTarget: HTMLVideoElement }) => currentTarget.videoWidth === 0 && giveUp();
  return <video class={extra} style={style} src={url} aria-label={label} controls autoplay={autoplay} playsInline onPlay={pauseOthers} onLoadedData={checkPicture} onError={giveUp} />;
}
