/**
 * The layout of each statechart. `infra/console/chart-layout.ts` computes it from the real charts at build time, and
 * `vite.config.ts` injects it.
 */
import type { Machine } from '../../api/shapes.ts';

export const kinds = ['agent', 'election', 'coordinator', 'member', 'task', 'proposal'] as const;
export type MachineKind = Machine['kind'];

export interface DrawnState {
  /** Its keys from the root, joined by dots. */
  readonly id: string;
  readonly key: string;
  /** `start`: the initial dot; `nest`: a compound state; `box`: a leaf state. */
  readonly kind: 'start' | 'nest' | 'box';
  readonly description: string | null;
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface DrawnEdge {
  readonly from: string;
  readonly to: string;
  /** The events that take this edge, as named in the chart. */
  readonly on: readonly string[];
  readonly label: string;
  /** Middle of the label. */
  readonly labelX: number;
  readonly labelY: number;
  readonly path: string;
}

export interface DrawnChart {
  readonly width: number;
  readonly height: number;
  /** Outer states before inner ones. */
  readonly states: readonly DrawnState[];
  readonly edges: readonly DrawnEdge[];
}

declare const DRAWN_CHARTS: Readonly<Record<MachineKind, DrawnChart>>;
export const drawn = DRAWN_CHARTS;
