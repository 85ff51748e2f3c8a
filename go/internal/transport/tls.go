package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// tlsSource reads the certificate files again for each connection, because they can be renewed while the process runs.
type tlsSource struct {
	base                      *tls.Config
	caFile, certFile, keyFile string
	latest                    atomic.Pointer[tls.Config]
}

// resolveTLS returns nil if connections are not encrypted. As in the other SDKs, the certificate of every server is checked against the
// host name of the first server.
func resolveTLS(options Options, firstHost string, isRequired bool) (*tlsSource, error) {
	source := &tlsSource{base: &tls.Config{}, caFile: options.CAFile, certFile: options.CertFile, keyFile: options.KeyFile}
	if options.TLS != nil {
		source.base = options.TLS.Clone()
	}
	if source.base.RootCAs == nil {
		source.caFile = cmp.Or(source.caFile, os.Getenv("BATON_CA_FILE"))
	}
	if len(source.base.Certificates) == 0 && source.base.GetClientCertificate == nil {
		source.certFile = cmp.Or(source.certFile, os.Getenv("BATON_CERT_FILE"))
		source.keyFile = cmp.Or(source.keyFile, os.Getenv("BATON_KEY_FILE"))
	}
	isWanted := isRequired || options.TLS != nil || strings.EqualFold(os.Getenv("BATON_TLS"), "true")
	if !isWanted && source.caFile == "" && source.certFile == "" {
		return nil, nil
	}
	source.base.ServerName = cmp.Or(source.base.ServerName, firstHost)
	return source, source.read()
}

func (s *tlsSource) read() error {
	config := s.base.Clone()
	if s.caFile != "" {
		pem, err := os.ReadFile(s.caFile)
		if err != nil {
			return invalid("cannot read the CA file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return invalid("the CA file must have certificates in PEM format, got %s", s.caFile)
		}
	}
	if (s.certFile == "") != (s.keyFile == "") {
		return invalid("a client certificate needs both CertFile and KeyFile, or BATON_CERT_FILE and BATON_KEY_FILE")
	}
	if s.certFile != "" {
		certificate, err := tls.LoadX509KeyPair(s.certFile, s.keyFile)
		if err != nil {
			return invalid("cannot use the client certificate %s: %w", s.certFile, err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	s.latest.Store(config)
	return nil
}

// encrypt makes the TLS handshake, and offers one application protocol.
func (s *tlsSource) encrypt(ctx context.Context, socket net.Conn, protocol string) (net.Conn, error) {
	// While the files are being replaced, they can be incomplete. Their previous content is used then.
	_ = s.read()
	config := s.latest.Load().Clone()
	config.NextProtos = []string{protocol}
	encrypted := tls.Client(socket, config)
	return encrypted, encrypted.HandshakeContext(ctx)
}

// alreadyEncrypted makes gRPC send the scheme https over a socket whose TLS handshake is done. A proxy may route by the scheme.
type alreadyEncrypted struct {
	credentials.TransportCredentials
}

func (alreadyEncrypted) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

func (a alreadyEncrypted) Clone() credentials.TransportCredentials { return a }

func (e *Endpoint) grpcCredentials() credentials.TransportCredentials {
	if e.tls != nil && e.tunnel == nil {
		return alreadyEncrypted{insecure.NewCredentials()}
	}
	return insecure.NewCredentials()
}
