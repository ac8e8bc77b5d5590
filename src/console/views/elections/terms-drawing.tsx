/** A timeline of the leaders of the last 24 hours, with a zoomed view (the lens) of one election below it. */
import type { Line, Term } from '../../api/shapes.ts';
import { marksOf, placeIn, ticksOf, type Span } from '../../parts/axis.ts';
import { useSize } from '../../parts/size.ts';
import { clock, clockWithMs, duration, span as spanWords } from '../../parts/wording.ts';
import { breaksOf, lensOf, placed, vacancyText, widthOf, type Lens, type TermSpan } from './term-spans.ts';

/** Left margin for the leaders' names. */
const LEFT = 104;
/** Below this width, the notes are listed under the drawing. */
const NOTES_WIDTH = 720;
/** Minimum distance between tick marks. */
const MARKED = 90;
const TOP = 28;
const ROW = 40;
const ROWS_MAX = 6;
/** Height of the lens with its time axis, and the extra height for notes. */
const LENS = 140;
const NOTES = 56;
/** Minimum width of a band with a label. */
const WORDS = 60;

interface Props {
  readonly terms: readonly Term[];
  /** One for each term. */
  readonly termSpans: readonly TermSpan[];
  /** Null while there is a leader. */
  readonly vacantSince: number | null;
  readonly span: Span;
  /** The election shown in the lens. */
  readonly chosen: Term;
  readonly lines: readonly Line[];
}

export function TermsDrawing(props: Props) {
  const { terms, chosen, lines } = props;
  const [box, { width }] = useSize<HTMLDivElement>();
  const lens = lensOf({ term: chosen, before: terms[terms.indexOf(chosen) - 1] }, lines);
  const hasNotes = width >= NOTES_WIDTH;
  return (
    <div ref={box}>
      {width > 0 && <Drawing {...props} {...{ lens, width, hasNotes }} />}
      {!hasNotes && <Notes of={lens.notes} />}
    </div>
  );
}

function Notes({ of }: { readonly of: Lens['notes'] }) {
  return (
    <ol class="steps">
      {of.map(({ at, text, detail }) => (
        <li key={`${at} ${text}`}>
          <time>{clockWithMs(at)}</time>
          <p>
            {text}
            <small>{detail}</small>
          </p>
        </li>
      ))}
    </ol>
  );
}

interface DrawingProps extends Omit<Props, 'lines'> {
  readonly lens: Lens;
  readonly width: number;
  readonly hasNotes: boolean;
}

function Drawing({ terms, span, chosen, vacantSince, lens, width, hasNotes, ...of }: DrawingProps) {
  const termSpans = of.termSpans.filter(({ to }) => to >= span.from);
  const leaders = [...new Set(termSpans.map(({ leader }) => leader))];
  const rows = Math.min(leaders.length, ROWS_MAX);
  const bottom = TOP + rows * ROW;
  const height = bottom + LENS + (hasNotes ? NOTES : 0);
  const placeOf = placeIn(span, { left: LEFT, right: width });
  return (
    <svg
      class="drawing reigns"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={`Leaders in the last ${duration(span.to - span.from)}, and the election of term ${chosen.term}: ${vacancyText(chosen)} without a leader`}
    >
      {ticksOf(span, marksIn(width, 8)).map(({ at, text }) => (
        <g key={at}>
          <line class="grid" x1={placeOf(at)} x2={placeOf(at)} y1={TOP - 2} y2={bottom} />
          <text class="small" text-anchor="middle" x={placeOf(at)} y={bottom + 20}>
            {text}
          </text>
        </g>
      ))}
      {leaders.slice(0, rows).map((leader, index) => (
        <text key={leader} x="0" y={TOP + 20 + index * ROW}>
          {leaders.length > rows && index === rows - 1 ? `${leaders.length - rows + 1} others` : leader}
        </text>
      ))}
      {termSpans.map((termSpan) => (
        <Band
          key={termSpan.term}
          of={termSpan}
          space={spaceBehind(termSpan, termSpans, placeOf, width)}
          placeOf={placeOf}
          y={TOP + 4 + Math.min(rows - 1, leaders.indexOf(termSpan.leader)) * ROW}
        />
      ))}
      {vacantSince !== null && (
        <rect
          class="nobody"
          x={placeOf(vacantSince)}
          y={TOP}
          width={Math.max(2, width - placeOf(vacantSince))}
          height={bottom - TOP}
        />
      )}
      <Breaks
        terms={terms.filter(({ started_at: at }) => at > span.from)}
        placeOf={placeOf}
        bottom={bottom}
        width={width}
      />
      <Near
        {...{ terms, chosen, lens, width, hasNotes }}
        termSpan={of.termSpans[terms.indexOf(chosen)]}
        x={placeOf(chosen.started_at)}
        top={bottom}
      />
    </svg>
  );
}

/** The number of tick marks that fit. */
function marksIn(width: number, most: number): number {
  return Math.min(most, Math.floor((width - LEFT) / MARKED));
}

type PlaceOf = (at: number) => number;

/** Free pixels after a term, until the same agent leads again. */
function spaceBehind(
  { leader, to }: TermSpan,
  termSpans: readonly TermSpan[],
  placeOf: PlaceOf,
  width: number,
): number {
  const next = termSpans.find((each) => each.leader === leader && each.from >= to);
  return (next === undefined ? width : placeOf(next.from)) - placeOf(to);
}

interface BandProps {
  readonly of: TermSpan;
  readonly space: number;
  readonly placeOf: PlaceOf;
  readonly y: number;
}

function Band({ of, space, placeOf, y }: BandProps) {
  const { term, from, to, isNow } = of;
  const x = placeOf(from);
  const width = Math.max(2, placeOf(to) - x);
  const now = isNow ? 'now' : '';
  return (
    <>
      <rect class={`band ${now}`} x={x} y={y} width={width} height="24" rx="2" />
      {width > WORDS ? (
        <text class={`inband ${now}`} x={x + 8} y={y + 16}>
          term {term}
        </text>
      ) : (
        // The band is too narrow for its label, so put the label after it.
        space > WORDS && (
          <text x={x + width + 8} y={y + 16}>
            term {term}
          </text>
        )
      )}
    </>
  );
}

interface BreaksProps {
  readonly terms: readonly Term[];
  readonly placeOf: PlaceOf;
  readonly bottom: number;
  readonly width: number;
}

function Breaks({ terms, placeOf, bottom, width }: BreaksProps) {
  const breaks = breaksOf(terms, placeOf, width);
  return (
    <>
      {terms.map(({ term, started_at: at }) => (
        <line key={term} class="break" x1={placeOf(at)} x2={placeOf(at)} y1={TOP - 8} y2={bottom} />
      ))}
      {breaks.map(({ x, text }, index) => (
        <text
          key={x}
          class={index === breaks.length - 1 ? 'strong' : 'small'}
          text-anchor="middle"
          x={x}
          y={TOP - 15}
        >
          {text}
        </text>
      ))}
    </>
  );
}

interface NearProps extends Pick<DrawingProps, 'terms' | 'chosen' | 'lens' | 'width' | 'hasNotes'> {
  readonly termSpan: TermSpan | undefined;
  /** The election's position in the timeline above. */
  readonly x: number;
  readonly top: number;
}

function Near({ terms, termSpan, chosen, lens, width, hasNotes, x, top }: NearProps) {
  const before = terms[terms.indexOf(chosen) - 1];
  const { span, vacantAt, notes } = lens;
  const placeOf = placeIn(span, { left: LEFT, right: width });
  const [vacantX, wonX] = [placeOf(vacantAt), placeOf(chosen.started_at)];
  const endX = placeOf(termSpan?.to ?? chosen.started_at);
  const now = termSpan?.isNow === true ? 'now' : '';
  const vacant = `no leader for ${vacancyText(chosen)}`;
  const y = top + 68;
  return (
    <>
      <path
        class="lens"
        d={`M${x} ${top}V${top + 40}M${LEFT} ${y - 8}V${top + 48}Q${LEFT} ${top + 40} ${LEFT + 8} ${top + 40}H${width - 8}Q${width} ${top + 40} ${width} ${top + 48}V${y - 8}`}
      />
      <text class="strong" x="0" y={y + 16}>
        {clock(vacantAt, vacantAt)}
      </text>
      {before !== undefined && (
        <>
          <rect class="band" x={LEFT} y={y} width={vacantX - LEFT} height="24" />
          {vacantX - LEFT > WORDS && (
            <text class="inband" x={LEFT + 8} y={y + 16}>
              term {before.term}
            </text>
          )}
        </>
      )}
      <rect class="nobody" x={vacantX} y={y} width={Math.max(2, wonX - vacantX)} height="24" />
      {wonX - vacantX > widthOf(vacant) && (
        <text class="strong" text-anchor="middle" x={(vacantX + wonX) / 2} y={y + 16}>
          {vacant}
        </text>
      )}
      <rect class={`band ${now}`} x={wonX} y={y} width={Math.max(2, endX - wonX)} height="24" />
      <text class={`inband ${now}`} x={wonX + 8} y={y + 16}>
        term {chosen.term}, {chosen.leader}
      </text>
      {hasNotes && <Notices of={notes} placeOf={placeOf} y={y + 24} width={width} />}
      {marksOf({ from: 0, to: span.to - vacantAt }, marksIn(width, 5), 0)
        .filter((ms) => ms > 0)
        .map((ms) => (
          <text
            key={ms}
            class="small"
            text-anchor="middle"
            x={placeOf(vacantAt + ms)}
            y={y + (hasNotes ? 98 : 42)}
          >
            +{spanWords(ms)}
          </text>
        ))}
    </>
  );
}

interface NoticesProps {
  readonly of: Lens['notes'];
  readonly placeOf: PlaceOf;
  readonly y: number;
  readonly width: number;
}

function Notices({ of, placeOf, y, width }: NoticesProps) {
  return (
    <>
      {placed(of, placeOf, width).map(({ at, text, x, below, whole }) => (
        <g key={`${at} ${text}`}>
          <title>{whole}</title>
          <line class="tick" x1={x} x2={x} y1={y} y2={y + 48} />
          <text x={x + 8} y={y + 24}>
            {text}
          </text>
          <text class="small" x={x + 8} y={y + 42}>
            {below}
          </text>
        </g>
      ))}
    </>
  );
}
