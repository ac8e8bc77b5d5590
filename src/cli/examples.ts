/** Usage examples for each command's help, in one table so that omissions are easy to spot. */

import { adminCommands, adminCommandNames } from '../wire/admin-commands.ts';

/** Keyed by command name. Each line is a command, optionally followed by a remark. */
export const examples: Readonly<Record<string, readonly string[]>> = {
  init: ['conclave init', 'conclave init --ledger-cluster east'],
  up: ['conclave up --agents 5 --dir ./fleet'],
  open: ['conclave open', 'conclave open --public-url https://ops.example.org/conclave'],
  agent: [
    'conclave agent --id scanner_1 --module ./handlers.js --capability scanning --slots 4',
    "conclave agent --id scanner_2 --run 'scan=./scan.sh --fast' --capability scanning",
  ],
  serve: ['conclave serve --servers nats://10.0.0.5:4222 --host 0.0.0.0 --tokens tokens.json'],
  mcp: [
    'conclave mcp --fleet night',
    'conclave mcp --allow submit=scan,hash --approval --allow vote --voter grace',
  ],
  token: ['conclave token --name grace --scope read --scope operate'],
  submit: [
    'conclave submit scan --target 192.168.1.100 --priority 9 --payload \'{"depth":2}\' --wait',
    'conclave submit scan --capability scanning --key nightly --payload @scan.json',
    'conclave submit wipe --target host-7 --person alice --person bob --approvals 1',
  ],
  schedule: [
    "conclave schedule nightly backup --cron '30 2 * * *' --timezone Europe/Berlin",
    'conclave schedule sweep scan --every 10m',
  ],
  unschedule: ['conclave unschedule nightly'],
  schedules: ['conclave schedules', 'conclave schedules nightly'],
  statecharts: ['conclave statecharts', 'conclave statecharts incident --at 4200'],
  'run-schedule': ['conclave run-schedule nightly'],
  tasks: ['conclave tasks --status failed --type scan --newest', 'conclave tasks --search 4711'],
  failures: ['conclave failures --since 1h', 'conclave failures --type charge --code ECONNREFUSED'],
  types: ['conclave types', 'conclave types --type order', 'conclave types --window 1h'],
  type: ['conclave type order', 'conclave type order --on-version 2'],
  storage: ['conclave storage'],
  task: ['conclave task 01M8343JPDZWZFWX0000000000'],
  output: ['conclave output 01M8343JPDZWZFWX0000000000 --follow'],
  tries: ['conclave tries order-17 --step charge'],
  call: [
    'conclave call account alice deposit 50',
    'conclave call account alice withdraw 20 --key invoice-17',
  ],
  state: ['conclave state account alice'],
  request: ['conclave request --type checkout --name order-17 --message \'{"type":"change","quantity":2}\''],
  'send-many': [
    'conclave send-many --type charger --where model=X --message @update.json --key wave-1 --limit 500',
  ],
  'cancel-reminder': ['conclave cancel-reminder --type order --name order-17 --reminder expiry'],
  send: [
    'conclave send 01M8343JPDZWZFWX0000000000 --message \'{"type":"closed"}\'',
    'conclave send --type triage --name host-7 --message @alert.json --or-start \'"host-7"\'',
    'conclave send --type order --name order-17 --message \'{"type":"paid"}\' --wait',
    'conclave send --type order --name order-17 --message \'{"type":"expire"}\' --delay 2h --reminder expiry',
  ],
  snapshot: ['conclave snapshot --type order --name order-17 --follow'],
  explain: ['conclave explain 01M8343JPDZWZFWX0000000000'],
  cancel: ['conclave cancel 01M8343JPDZWZFWX0000000000', 'conclave cancel --type scan --status pending'],
  delete: ['conclave delete 01M8343JPDZWZFWX0000000000'],
  retry: ['conclave retry 01M8343JPDZWZFWX0000000000', 'conclave retry --code TIMED_OUT --agent scanner_2'],
  propose: [
    'conclave propose policy_change --data \'{"threshold":0.95}\' --wait',
    'conclave propose release --quorum 1 --timeout 60000',
    'conclave propose release --person alice --agents --wait',
  ],
  vote: ["conclave vote 01M8343JPDZWZFWX0000000000 approve --as grace --reason 'looks right'"],
  proposals: ['conclave proposals --status rejected --newest'],
  proposal: ['conclave proposal 01M8343JPDZWZFWX0000000000'],
  status: ['conclave status --fleet night', 'conclave status --json | jq .health'],
  watch: ['conclave watch --fleet night'],
  agents: ['conclave agents --state alive --capability scanning'],
  limit: [
    "conclave limit 'tenant:*' --running 2",
    'conclave limit type:ask --starts 400000 --per 1m',
    'conclave limit type:ask --remove',
  ],
  limits: ['conclave limits'],
  settings: ['conclave settings', 'conclave settings reset endedRunsMs'],
  check: ['conclave check ./handlers.js', 'conclave check ./handlers.js --task-timeout 2m --json'],
  migrate: ['conclave migrate charger --dry-run', 'conclave migrate charger'],
  'lower-version': [
    'conclave lower-version order 1 --dry-run',
    "conclave lower-version order 1 --reason 'rolled back'",
  ],
  source: [
    'conclave source seek readings first',
    "conclave source seek readings 1201 --reason 'skip a faulty batch'",
    'conclave source remove readings',
  ],
  encryption: ['conclave encryption key', 'conclave encryption status', 'conclave encryption rewrite'],
  'accept-loss': ['conclave accept-loss --dry-run', 'conclave accept-loss'],
  elect: ['conclave elect'],
  backup: ['conclave backup backups/monday'],
  restore: [
    'conclave restore --check backups/monday',
    'conclave restore backups/monday',
    'conclave restore backups/move --no-hold',
  ],
  fleets: ['conclave fleets'],
  ...Object.fromEntries(
    adminCommandNames.map((operation) => [operation, [`conclave ${adminCommands[operation].example}`]]),
  ),
  remove: [`conclave ${adminCommands.remove.example}`, 'conclave remove type:scan'],
  events: [
    "conclave events 'task.*' --type scan --agent agent_3",
    'conclave events task.failed agent.died leader.elected --json',
  ],
  history: [
    'conclave history --around 18:36',
    "conclave history 'leader.*' agent.died",
    'conclave history --downtime --since 24h',
    'conclave history --type order --name order-17',
  ],
  doctor: ['conclave doctor --servers nats://10.0.0.5:4222'],
  'try-agent': ['conclave try-agent -- python3 agent.py'],
  replay: [
    'conclave replay --at 1200                       the fleet state after entry 1200',
    'conclave replay --until 2026-03-01T12:00:00Z --task ID    one task, as it was at noon',
    'conclave replay --entries 1190..1200            these entries, one event per line',
    'conclave replay --entries .. --task ID          the history of one task',
  ],
  verify: ['conclave verify --fleet night'],
  decode: ["nats stream get CONCLAVE_default 1 --translate 'conclave decode'"],
  schema: ['conclave schema join', 'conclave schema --dir ./schemas'],
  graph: ['conclave graph task', 'conclave graph incident', 'conclave graph --dir ./charts'],
  config: ['conclave config --all', 'conclave config --check conclave.yaml'],
  completion: [
    'source <(conclave completion bash)              in ~/.bashrc',
    'source <(conclave completion zsh)               in ~/.zshrc, after compinit',
    'conclave completion fish | source               in ~/.config/fish/config.fish',
  ],
};

export function exampleText(command: string): string {
  const lines = examples[command] ?? [];
  return `\n${lines.length === 1 ? 'Example:' : 'Examples:'}\n${lines.map((line) => `  ${line}`).join('\n')}`;
}
