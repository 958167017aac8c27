// @ts-nocheck
// Original file: telemetry.proto


export interface OutagePathInput {
  'nodeId'?: (string);
  'hostname'?: (string);
  'peerNodeId'?: (string);
  'peerHostname'?: (string);
}

export interface OutagePath {
  'nodeId': (string);
  'hostname': (string);
  'peerNodeId': (string);
  'peerHostname': (string);
}
