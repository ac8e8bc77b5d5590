/** All icons: 16 px line drawings in the current text colour. */
import type { JSX } from 'preact';

const dot = <circle cx="8" cy="8" r="4" fill="currentColor" stroke="none" />;
const ring = <circle cx="8" cy="8" r="5.5" />;

const glyphs = {
  brand: (
    <g fill="currentColor" stroke="none">
      <circle cx="8" cy="8" r="2.6" />
      <circle cx="8" cy="1.8" r="1.3" />
      <circle cx="13.9" cy="6.1" r="1.3" />
      <circle cx="11.6" cy="13" r="1.3" />
      <circle cx="4.4" cy="13" r="1.3" />
      <circle cx="2.1" cy="6.1" r="1.3" />
    </g>
  ),
  // agents
  alive: dot,
  leader: (
    <>
      <circle cx="8" cy="8" r="6" />
      <circle cx="8" cy="8" r="3" fill="currentColor" stroke="none" />
    </>
  ),
  suspect: (
    <>
      <circle cx="8" cy="8" r="5.5" stroke-dasharray="1.2 2.256" />
      <circle cx="8" cy="8" r="1.5" fill="currentColor" stroke="none" />
    </>
  ),
  draining: (
    <>
      <circle cx="8" cy="8" r="5" />
      <path d="M3 8a5 5 0 0 0 10 0z" fill="currentColor" stroke="none" />
    </>
  ),
  dead: <path d="M4 4l8 8M12 4l-8 8" />,
  left: <path d="M9 3H4v10h5M7 8h6M11 5.5 13.5 8 11 10.5" />,
  joined: <path d="M8 3v10M3 8h10" />,
  deployed: <path d="M8 10.5V3M4.5 6.5 8 3l3.5 3.5M3 13h10" />,
  // tasks
  pending: <circle cx="8" cy="8" r="5" />,
  scheduled: (
    <>
      {ring}
      <path d="M8 5v3.2l2 1.3" />
    </>
  ),
  suspended: (
    <>
      {ring}
      <path d="M6.5 6v4M9.5 6v4" />
    </>
  ),
  message: <path d="M2.5 4h11v8h-11zM2.5 4.5 8 9l5.5-4.5" />,
  running: <path d="M5 3.5v9L12.5 8z" fill="currentColor" stroke="none" />,
  completed: <path d="M3.5 8.5l3 3 6-7" />,
  failed: (
    <>
      {ring}
      <path d="M6 6l4 4M10 6l-4 4" />
    </>
  ),
  cancelled: (
    <>
      {ring}
      <path d="M4.2 11.8l7.6-7.6" />
    </>
  ),
  none: <circle cx="8" cy="8" r="6" stroke-dasharray="1.6 3.112" />,
  skipped: <path stroke-width="1.25" d="M3 3h10v10H3zM3 13 13 3" />,
  // votes
  ballot: <path d="M2.5 7.5h11v6h-11zM5.5 10h5M5.5 7.5v-5h5v5" />,
  approve: <path stroke-width="2" d="M3.5 8.5l3 3 6-7" />,
  reject: <path stroke-width="2" d="M4.5 4.5l7 7M11.5 4.5l-7 7" />,
  abstain: <path stroke-width="2" d="M4 8h8" />,
  notvoted: <circle cx="8" cy="8" r="4" stroke-dasharray="0.6 2.542" />,
  // the page itself
  attention: <path d="M8 2.2 14.3 13H1.7zM8 6.3v3.2M8 11.3v0.1" />,
  find: (
    <>
      <circle cx="7" cy="7" r="4.5" />
      <path d="M10.5 10.5 14 14" />
    </>
  ),
  theme: (
    <>
      {ring}
      <path d="M8 2.5a5.5 5.5 0 0 1 0 11z" fill="currentColor" stroke="none" />
    </>
  ),
  past: <path d="M3 8a5 5 0 1 0 1.7-3.8L3 5.7M3 2.7v3h3M8 5.3V8l2 1.5" />,
  again: <path d="M3 3v10M6.5 3.5v9L13.5 8z" />,
  back: <path d="M10 3.5 5.5 8l4.5 4.5" />,
  on: <path d="M6 3.5 10.5 8 6 12.5" />,
  up: <path d="M3.5 10 8 5.5l4.5 4.5" />,
  pause: <path stroke-width="2" d="M5.5 4v8M10.5 4v8" />,
} satisfies Record<string, JSX.Element>;

export type Glyph = keyof typeof glyphs;

/** Give `label` if no adjacent text says the same. Without it, the icon is hidden from screen readers. */
export function Icon({ of, tone = '', label }: { of: Glyph; tone?: string; label?: string }) {
  const spoken =
    label === undefined ? { 'aria-hidden': true } : { role: 'img' as const, 'aria-label': label };
  return (
    <svg class={`icon ${tone}`} viewBox="0 0 16 16" {...spoken}>
      {glyphs[of]}
    </svg>
  );
}
