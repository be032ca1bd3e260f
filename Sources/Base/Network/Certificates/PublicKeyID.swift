internal import Crypto
internal import FoundationEssentials
internal import Platform

/// A short name for a public key in PEM: 16 hexadecimal digits, which do not depend on its line breaks.
package func publicKeyID(_ pem: String) -> String {
    hexadecimal(SHA256.hash(data: Array(pem.filter { !$0.isWhitespace }.utf8)).prefix(8))
}
