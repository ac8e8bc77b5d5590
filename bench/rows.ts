/** The rows of the benchmark, by the names that `ROWS` takes. */

export const rows = [
  'batches',
  'single',
  '300b',
  '10kb',
  '10kb-results',
  '200kb',
  '20mb',
  'latency',
  'replicas',
  'fail-over',
  'frozen',
  'backlog',
  'start',
  'assignment',
  'groups',
  'placement',
  'idle',
  'workflows',
  'workflow-defaults',
  'long-workflow',
  'fan-out',
  'http-submits',
  'panels',
  'actors',
  'statecharts',
  'large-statecharts',
  'many-statecharts',
  'many-actors',
  'cold-statecharts',
  'cold-actors',
  'durable-replicas',
  'leader-cpu',
  'many-clients',
  'network',
  'arrivals',
  'crossings',
  'near-leader',
  'near-leader-replicas',
  'conversation',
  'chat',
  'room',
  'source',
  'suspended',
] as const;
export type Row = (typeof rows)[number];

/** The rows of the table in the guide to scaling. */
export const ceilingRows: readonly Row[] = ['leader-cpu', 'many-clients'];

/** The rows of the table for a leader near the ledger. */
export const nearRows: readonly Row[] = ['near-leader', 'near-leader-replicas'];

interface SummaryRow {
  readonly label: string;
  /** The value of `ROWS` that measures it. */
  readonly row: Row;
  /** Matches the name of its measure, at any scale. */
  readonly measure: RegExp;
}

/** The rows of the README's table. */
export const summaryRows: readonly SummaryRow[] = [
  { label: 'small tasks, submitted in batches', row: 'batches', measure: /^batches of 100$/ },
  { label: 'tasks with payloads of 10 KB', row: '10kb', measure: /^batches of 20, 10 KB each$/ },
  { label: 'workflow steps', row: 'workflows', measure: /^workflows .* in flight$/ },
  { label: 'calls to 1,000 busy actors', row: 'actors', measure: /^calls to \d+ actors, .* in flight$/ },
  { label: 'calls to 50,000 mostly idle actors', row: 'many-actors', measure: /^calls to \d+ idle actors/ },
  {
    label: 'calls to actors that must be loaded from storage',
    row: 'cold-actors',
    measure: /^calls to \d+ cold actors/,
  },
  {
    label: 'events to 1,000 busy statecharts',
    row: 'statecharts',
    measure: /^requests to \d+ statecharts, .* in flight$/,
  },
  {
    label: 'events to statecharts that must be loaded from storage',
    row: 'cold-statecharts',
    measure: /^requests to \d+ cold statecharts/,
  },
  { label: 'latency of one task', row: 'latency', measure: /^one task alone.* median$/ },
  {
    label: 'latency of a five-step workflow, with a network delay of 1 ms',
    row: 'network',
    measure: /^one five-step workflow.* each way, with \d+ agents$/,
  },
  { label: 'fail-over after the leader is killed', row: 'fail-over', measure: /^leader killed.* median/ },
  { label: 'fail-over after the leader freezes', row: 'frozen', measure: /^leader frozen.* assigned a task/ },
];
