/** Animates the travelling tasks on a canvas, so that the rest of the page is not repainted every frame. */
import { useEffect, useRef } from 'preact/hooks';
import type { Band } from './bands.ts';
import { Traffic, type Road } from './traffic.ts';

interface Scene {
  readonly bands: readonly Band[];
  readonly width: number;
  readonly height: number;
}

export function Travellers(scene: Scene) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const latest = useRef<Scene>(scene);
  latest.current = scene;
  useEffect(() => (canvas.current === null ? undefined : animate(canvas.current, () => latest.current)), []);
  return <canvas ref={canvas} />;
}

/** Pixels. */
const SIDE = 5;
const LANE = 9;
/** Limit on a frame's time step, so that the animation does not jump after the page was hidden. */
const STEP_S_MAX = 0.1;

/** Returns a function that stops the animation. */
function animate(canvas: HTMLCanvasElement, read: () => Scene): () => void {
  const context = canvas.getContext('2d');
  if (context === null) return () => undefined;
  const style = getComputedStyle(canvas);
  const wantsRest = matchMedia('(prefers-reduced-motion: reduce)');
  const traffic = new Traffic();
  let before = performance.now();
  let drawn: Scene | null = null;
  let frame = requestAnimationFrame(draw);

  function draw(now: number): void {
    frame = requestAnimationFrame(draw);
    const scene = read();
    const isStill = wantsRest.matches;
    if (isStill && scene === drawn) return;
    const seconds = isStill ? 0 : Math.min(STEP_S_MAX, (now - before) / 1_000);
    before = now;
    drawn = scene;
    if (context === null) return;
    fit(canvas, scene);
    context.fillStyle = style.color;
    traffic.advance(
      scene.bands.flatMap((band) => roadOf(band, scene)),
      seconds,
    );
    for (const band of scene.bands) drawOn(context, band, { scene, traffic });
  }

  return () => cancelAnimationFrame(frame);
}

/** Resizes the canvas for the scene and pixel density, and clears it. */
function fit(canvas: HTMLCanvasElement, { width, height }: Scene): void {
  const density = devicePixelRatio;
  const [across, down] = [Math.round(width * density), Math.round(height * density)];
  if (canvas.width !== across || canvas.height !== down) {
    canvas.width = across;
    canvas.height = down;
  }
  const context = canvas.getContext('2d');
  context?.setTransform(density, 0, 0, density, 0, 0);
  context?.clearRect(0, 0, width, height);
}

function roadOf({ key, kind, perMinute, width, start, end }: Band, scene: Scene): readonly Road[] {
  if (kind !== 'flow') return [];
  return [
    {
      key,
      perMinute,
      lanes: lanesOf(width),
      start: start === null ? 1 : 0,
      end: end === null ? 1 : 2,
      length: scene.width / 2,
    },
  ];
}

function lanesOf(width: number): number {
  return Math.max(1, Math.floor(width / LANE));
}

function drawOn(
  context: CanvasRenderingContext2D,
  band: Band,
  { scene, traffic }: { readonly scene: Scene; readonly traffic: Traffic },
): void {
  const half = scene.width / 2;
  const aside = (lanesOf(band.width) - 1) / 2;
  for (const { place, lane } of traffic.on(band.key)) {
    const isOut = place > 1;
    const [from, to] = isOut ? [band.gate, band.end ?? band.gate] : [band.start ?? band.gate, band.gate];
    const part = isOut ? place - 1 : place;
    const x = (isOut ? half : 0) + half * acrossAt(part);
    const y = from + (to - from) * part * part * (3 - 2 * part) + (lane - aside) * LANE;
    context.fillRect(x - SIDE / 2, y - SIDE / 2, SIDE, SIDE);
  }
}

/** The horizontal position on a band's Bézier curve at parameter `part`, from 0 to 1. */
function acrossAt(part: number): number {
  return 1.5 * part * (1 - part) + part * part * part;
}
