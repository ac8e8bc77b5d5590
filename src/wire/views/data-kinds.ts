/** The kinds of data that a task stores, with their titles. A separate file, so the console need not load schemas. */
export const dataKindTitles = {
  payload: 'payloads',
  result: 'results',
  saved: 'steps and state',
  messages: 'unread messages',
  history: 'history',
  output: 'output and logs',
  record: 'task records',
} as const;

export type DataKind = keyof typeof dataKindTitles;
export const dataKinds = Object.keys(dataKindTitles) as DataKind[];
