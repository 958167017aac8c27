// @ts-nocheck
// Original file: dispatcher.proto


export interface NodeEncryptionInput {
  /**
   * NodeDescription.wireguard_key
   */
  'publicKey'?: (string);
  /**
   * ClusterSpec.data_path_encryption
   */
  'all'?: (boolean);
  /**
   * ClusterSpec.data_path_key_generation
   */
  'keyGeneration'?: (number);
}

export interface NodeEncryption {
  /**
   * NodeDescription.wireguard_key
   */
  'publicKey': (string);
  /**
   * ClusterSpec.data_path_encryption
   */
  'all': (boolean);
  /**
   * ClusterSpec.data_path_key_generation
   */
  'keyGeneration': (number);
}
