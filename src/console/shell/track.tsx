/** The time rail's drawing and its handle. */
import { colourOf, glyphOf } from '../parts/event-glyph.ts';
import { Icon } from '../parts/icon.tsx';
import { useSize } from '../parts/size.ts';
import { clock, count, duration, minute } from '../parts/wording.ts';
import { frame, history } from '../state/history.ts';
import type { Keys } from '../state/keys.ts';
import { ledgerNow, live } from '../state/live.ts';
import { hrefOf, route } from '../state/route.ts';
import { time } from '../state/shown.ts';
import { momentAt, placeOf, type Frame } from '../state/time-scale.ts';
import { hold, letGo, stand } from '../state/travel.ts';
import { barsOf, hoursOf, marksOf, termSpansOf, type Mark, type TrackTerm } from './marks.ts';

/** The handle snaps to an event within this many pixels. */
const NEAR = 6;
const BARS = 14;

export function Track({ keys }: { readonly keys: Keys }) {
  const [track, { width }] = useSize<HTMLDivElement>();
  const shownFrame = frame.value;
  const follow = (event: PointerEvent): void => {
    const box = track.current;
    if (box === null || shownFrame === null || history.value === null) return;
    const place = (event.clientX - box.getBoundingClientRect().left) / width;
    const bounded = Math.min(1, Math.max(0, place));
    hold(
      momentAt(bounded, {
        frame: shownFrame,
        history: history.value,
        near: NEAR / width,
        isFree: event.altKey,
      }),
    );
  };
  return (
    <div
      ref={track}
      class="track"
      onPointerDown={(event) => {
        // Event marks are links, and handle their own clicks.
        if (event.button !== 0 || (event.target instanceof Element && event.target.closest('a'))) return;
        event.currentTarget.setPointerCapture(event.pointerId);
        follow(event);
      }}
      onPointerMove={(event) => {
        if (event.currentTarget.hasPointerCapture(event.pointerId)) follow(event);
      }}
      onPointerUp={letGo}
      onPointerCancel={letGo}
    >
      {shownFrame === null ? (
        <div class="reign empty" style={{ '--from': '0%', '--to': '100%' }}>
          <span>{live.value?.sequence === 0 ? 'No events yet' : ''}</span>
        </div>
      ) : (
        <Drawing frame={shownFrame} width={width} />
      )}
      <Handle frame={shownFrame} keys={keys} />
    </div>
  );
}

function Drawing({ frame: shownFrame, width }: { readonly frame: Frame; readonly width: number }) {
  const shown = history.value;
  if (shown === null) return null;
  const { entries, failed } = shown.figures;
  const leader = live.value?.leader;
  const vacantSince = leader?.is_there === false ? leader.since : null;
  const { at: moment } = stand.value;
  return (
    <>
      <svg
        class="beat"
        viewBox={`0 0 ${entries.length} ${BARS}`}
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        <path d={barsOf(entries, BARS)} />
        <path class="failed" d={barsOf(failed, BARS)} />
      </svg>
      {termSpansOf(shown.terms, { frame: shownFrame, vacantSince }).map((termSpan) => (
        <Led key={termSpan.key} termSpan={termSpan} />
      ))}
      {shown.downtime.periods.map(
        ({ from, to, outage_ms: ms }) =>
          ms > 0 && (
            <div
              key={from}
              class="reign gap outage"
              style={{
                '--from': percent(placeOf(from, shownFrame)),
                '--to': percent(placeOf(to, shownFrame)),
              }}
              title={`NATS was down for ${duration(ms)}`}
            />
          ),
      )}
      {hoursOf(shownFrame, -60_000 * new Date(shownFrame.to).getTimezoneOffset()).map((hour) => (
        <time key={hour} style={{ '--at': percent(placeOf(hour, shownFrame)) }}>
          {minute(hour)}
        </time>
      ))}
      {moment !== null && time.value === 'past' && (
        <div class="later" style={{ '--at': percent(placeOf(moment, shownFrame)) }} />
      )}
      {marksOf(shown.moments, shownFrame, width).map((mark) => (
        <Happened key={mark.place} mark={mark} isLater={moment !== null && mark.line.at > moment} />
      ))}
    </>
  );
}

function Led({ termSpan: { from, to, term, isChange } }: { readonly termSpan: TrackTerm }) {
  return (
    <div
      class={term === null ? 'reign gap' : 'reign'}
      style={{ '--from': percent(from), '--to': percent(to) }}
      title={term === null ? 'No leader' : `Term ${term.term}: ${term.leader}`}
    >
      {isChange && <span>{term?.leader} took over</span>}
    </div>
  );
}

function Happened({ mark, isLater }: { readonly mark: Mark; readonly isLater: boolean }) {
  const { place, line, summary, label } = mark;
  return (
    <a
      class={`moment ${colourOf(line)} ${isLater ? 'after' : ''}`}
      style={{ '--at': percent(place) }}
      href={hrefOf({ ...route.value, at: line.sequence })}
      title={`${clock(line.at, ledgerNow.value)} ${summary}`}
      aria-label={summary}
      // Keyboard users reach the marks through the handle instead.
      tabIndex={-1}
    >
      <Icon of={glyphOf(line)} />
      {label !== null && <span class={`text-${label}`}>{line.text}</span>}
    </a>
  );
}

function Handle({ frame: shownFrame, keys }: { readonly frame: Frame | null; readonly keys: Keys }) {
  const { at: moment, sequence } = stand.value;
  const newest = live.value?.sequence ?? 0;
  const place = sequence === null || moment === null || shownFrame === null ? 1 : placeOf(moment, shownFrame);
  const when = moment === null ? '' : `, ${clock(moment, ledgerNow.value)}`;
  return (
    <div
      class="head"
      style={{ '--at': percent(place) }}
      role="slider"
      tabIndex={0}
      aria-label="Point in time"
      aria-valuemin={history.value?.oldest?.sequence ?? 0}
      aria-valuemax={newest}
      aria-valuenow={sequence ?? newest}
      aria-valuetext={sequence === null ? 'now' : `entry ${count(sequence)}${when}`}
      onKeyDown={(event) => {
        const act = keys[event.key];
        if (act === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
        event.preventDefault();
        act(event);
      }}
    />
  );
}

function percent(part: number): string {
  return `${Math.round(part * 10_000) / 100}%`;
}
