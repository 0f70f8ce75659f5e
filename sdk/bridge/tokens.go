package bridge

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client"
)

const tokenWait = 30 * time.Second

type tokenAnswer struct {
	Token, Error string
	Refused      bool
}

// askForToken is the SDK's TokenSource, IssuerToken or Credentials.
func (s *session) askForToken(ctx context.Context) (string, error) {
	answered := make(chan tokenAnswer, 1)
	s.mu.Lock()
	s.counter++
	number := s.counter
	s.tokens[number] = answered
	s.mu.Unlock()
	defer s.AnswerToken(number, tokenAnswer{})
	s.items.offer(`{"token":%d}`, number)
	select {
	case a := <-answered:
		a.Token = strings.TrimSpace(a.Token) // one from a file or a command ends with a line break
		if a.Refused {
			return "", fmt.Errorf("%w: the application has refused a token: %s", client.ErrUnauthenticated, a.Error)
		} else if a.Token == "" {
			return "", fmt.Errorf("the application gave no token: %s", a.Error)
		}
		return a.Token, nil
	case <-time.After(tokenWait):
		return "", fmt.Errorf("the application gave no token within %v", tokenWait)
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// AnswerToken ignores an answer that comes too late.
func (s *session) AnswerToken(number int64, a tokenAnswer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answered := s.tokens[number]; answered != nil {
		delete(s.tokens, number)
		answered <- a
	}
}
