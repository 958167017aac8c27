// @ts-nocheck
// Original file: ca.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { GetRootRequestInput as _tallship_v1_GetRootRequestInput, GetRootRequest as _tallship_v1_GetRootRequest } from '../../tallship/v1/GetRootRequest.ts';
import type { IssueRequestInput as _tallship_v1_IssueRequestInput, IssueRequest as _tallship_v1_IssueRequest } from '../../tallship/v1/IssueRequest.ts';
import type { IssuedCertificateInput as _tallship_v1_IssuedCertificateInput, IssuedCertificate as _tallship_v1_IssuedCertificate } from '../../tallship/v1/IssuedCertificate.ts';
import type { RootCertificateInput as _tallship_v1_RootCertificateInput, RootCertificate as _tallship_v1_RootCertificate } from '../../tallship/v1/RootCertificate.ts';

/**
 * Node identity. These calls need no client certificate: a join token or an earlier certificate authenticates them.
 */
export interface CertificateAuthorityClient extends grpc.Client {
  /**
   * The root certificate. A joining node verifies it against the digest in its token.
   */
  GetRoot(argument: _tallship_v1_GetRootRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  GetRoot(argument: _tallship_v1_GetRootRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  GetRoot(argument: _tallship_v1_GetRootRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  GetRoot(argument: _tallship_v1_GetRootRequestInput, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  /**
   * The root certificate. A joining node verifies it against the digest in its token.
   */
  getRoot(argument: _tallship_v1_GetRootRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  getRoot(argument: _tallship_v1_GetRootRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  getRoot(argument: _tallship_v1_GetRootRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  getRoot(argument: _tallship_v1_GetRootRequestInput, callback: grpc.requestCallback<_tallship_v1_RootCertificate>): grpc.ClientUnaryCall;
  
  /**
   * A node's first certificate (by token) or a renewal (by proof of its present key).
   */
  Issue(argument: _tallship_v1_IssueRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  Issue(argument: _tallship_v1_IssueRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  Issue(argument: _tallship_v1_IssueRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  Issue(argument: _tallship_v1_IssueRequestInput, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  /**
   * A node's first certificate (by token) or a renewal (by proof of its present key).
   */
  issue(argument: _tallship_v1_IssueRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  issue(argument: _tallship_v1_IssueRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  issue(argument: _tallship_v1_IssueRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  issue(argument: _tallship_v1_IssueRequestInput, callback: grpc.requestCallback<_tallship_v1_IssuedCertificate>): grpc.ClientUnaryCall;
  
}

/**
 * Node identity. These calls need no client certificate: a join token or an earlier certificate authenticates them.
 */
export interface CertificateAuthorityHandlers extends grpc.UntypedServiceImplementation {
  /**
   * The root certificate. A joining node verifies it against the digest in its token.
   */
  GetRoot: grpc.handleUnaryCall<_tallship_v1_GetRootRequest, _tallship_v1_RootCertificateInput>;
  
  /**
   * A node's first certificate (by token) or a renewal (by proof of its present key).
   */
  Issue: grpc.handleUnaryCall<_tallship_v1_IssueRequest, _tallship_v1_IssuedCertificateInput>;
  
}

export interface CertificateAuthorityDefinition extends grpc.ServiceDefinition {
  GetRoot: MethodDefinition<_tallship_v1_GetRootRequestInput, _tallship_v1_RootCertificateInput, _tallship_v1_GetRootRequest, _tallship_v1_RootCertificate>
  Issue: MethodDefinition<_tallship_v1_IssueRequestInput, _tallship_v1_IssuedCertificateInput, _tallship_v1_IssueRequest, _tallship_v1_IssuedCertificate>
}
