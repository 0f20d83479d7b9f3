// The types of the daemon's replies. PageRows.cs declares the page's own, and openapi.json the others.

/** @typedef {Node|string|number|null|undefined|false} Leaf */
/** @typedef {Leaf|Children} Child */
/** @typedef {{[index: number]: Child, length: number}} Children */
/**
 * @template T
 * @typedef {{rows: T[], total: number}} RowList
 */
/** @typedef {{text: string, level: string, reason?: string}} State */
/** @typedef {{kind: string, text: string}|null} Change */
/**
 * @typedef {object} Endpoint
 * @property {string} id
 * @property {string} networkId
 * @property {string} networkDisplayName
 * @property {string[]} addresses
 * @property {string[]} serviceAddresses
 * @property {string[]} ports
 * @property {string} mac
 * @property {string} state
 * @property {string} sandbox
 * @property {string} differences
 */
/**
 * @typedef {object} Container
 * @property {string} key
 * @property {string} name
 * @property {string} host
 * @property {string} hostId
 * @property {State} state
 * @property {Endpoint[]} endpoints
 * @property {Record<'runtime'|'containerId'|'project'|'service'|'namespace', string> & {aliases: string[]}} names
 * @property {Change} change
 */
/**
 * @typedef {object} Host
 * @property {string} key
 * @property {string} name
 * @property {string} address
 * @property {boolean} isSelf
 * @property {State} state
 * @property {number} containers
 * @property {Record<'hostId'|'role'|'version', string>} member
 */
/** @typedef {{subnet: string, range: string, used: number, size: number}} Usage */
/**
 * @typedef {object} Network
 * @property {Record<'id'|'name'|'displayName'|'parent'|'policy', string>
 *   & {subnets: string[], usage: Usage[]|null, encrypted: boolean}} network
 * @property {string} mode
 * @property {State} state
 * @property {number} endpoints
 * @property {Change} change
 */
/** @typedef {{rule: Record<'from'|'to'|'port'|'as'|'note', string>, change: Change}} Rule */
/**
 * @typedef {object} Detail
 * @property {Container|null} container
 * @property {string[]} flowNames
 * @property {Host|null} host
 * @property {Network|null} network
 * @property {RowList<Container>} containers
 * @property {RowList<Record<'prefix'|'host'|'networkDisplayName'|'nextHop'|'state'|'kernel'|'reason', string>>} routes
 * @property {RowList<Record<'block'|'host'|'networkDisplayName', string>>} blocks
 * @property {{url: string, advice: string}|null} elsewhere
 */
/**
 * @typedef {object} View
 * @property {Record<'host'|'hostId'|'state', string>
 *   & {conditions: Record<'severity'|'text'|'advice', string>[]}} node
 * @property {string} headline
 * @property {{name: string, kind: string, containers: RowList<Container>}[]} groups
 * @property {number} containers
 * @property {RowList<Host>} hosts
 * @property {RowList<Network>} networks
 * @property {RowList<Rule>} rules
 * @property {string[]} notes
 * @property {string|null} at
 * @property {{subject: string, kind: string, count: number}[]} since
 * @property {string[]} firstSteps
 * @property {string[]} flowNames
 * @property {string} open
 * @property {Detail|null} detail
 */
/** @typedef {'receivedBytes'|'sentBytes'|'receivedPackets'|'sentPackets'|'drops'} Counter */
/** @typedef {{endpoints: ({id: string} & Record<Counter, number>)[], gaps: string[]}} Traffic */
/** @typedef {Record<'from'|'to'|'port'|'network'|'state', string> & {connections: number, bytes: number|null}} Flow */
/** @typedef {{flows: Flow[], gaps: string[]}} Flows */
/**
 * @typedef {Record<'verdict'|'from'|'last'|'note', string> & Partial<Record<'to'|'port'|'as', string>>
 *   & {packets: number, allowed?: boolean, unsafe: boolean}} Denial
 */
/** @typedef {{denials: Denial[], sources: Denial[], gaps: string[]}} Denials */
/** @typedef {{events: RowList<Record<'at'|'host'|'subject'|'action'|'text'|'caller', string>>, gaps: string[]}} Events */
/** @typedef {{hostId: string, expires: string|null, failure: string}} Certificate */
