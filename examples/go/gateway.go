package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"os"
	"strings"
	"time"
)

const (
	// Longer than the gateway's timeout, and than the 10 s between two lines of an idle watch.
	timeout  = 30 * time.Second
	attempts = 10
)

type object = map[string]any

// apiError is an error that a gateway has reported.
type apiError struct {
	Code, Message, Retry string
	// After 500 or 504, the request may have been applied.
	isUncertain bool
}

func (e *apiError) Error() string { return e.Message }

func hasCode(err error, code string) bool {
	var reported *apiError
	return errors.As(err, &reported) && reported.Code == code
}

// gateway calls the first of several gateways. It is not safe for concurrent use.
type gateway struct {
	urls []string
}

func newGateway() *gateway {
	urls := os.Getenv("GATEWAY_URLS")
	if urls == "" {
		urls = "http://127.0.0.1:7400"
	}
	return &gateway{strings.Split(urls, ",")}
}

// currentToken reads the token file for each request, so that a rotation needs no restart.
func currentToken() (string, error) {
	path := os.Getenv("GATEWAY_TOKEN_FILE")
	if path == "" {
		return os.Getenv("GATEWAY_TOKEN"), nil
	}
	text, err := os.ReadFile(path)
	for _, line := range strings.Split(strings.TrimPrefix(string(text), "\uFEFF"), "\n") {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			return line, nil
		}
	}
	return "", err
}

// post sends one request, and returns the open body of its reply.
func (g *gateway) post(ctx context.Context, name string, body object) (io.ReadCloser, error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, "POST", g.urls[0]+"/v1/"+name, bytes.NewReader(encoded))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	token, err := currentToken()
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	var failure struct{ Error *apiError }
	if json.NewDecoder(response.Body).Decode(&failure) != nil || failure.Error == nil {
		return nil, fmt.Errorf("unexpected reply: %s", response.Status)
	}
	failure.Error.isUncertain = response.StatusCode == 500 || response.StatusCode == 504
	return nil, failure.Error
}

// backOff returns false for a permanent error. After any other, it waits and changes to the next gateway.
func (g *gateway) backOff(err error) bool {
	var reported *apiError
	if errors.As(err, &reported) && reported.Retry == "never" && !reported.isUncertain {
		return false
	}
	g.urls = append(g.urls[1:], g.urls[0])
	time.Sleep(time.Duration(100+rand.Intn(400)) * time.Millisecond)
	return true
}

func (g *gateway) callOnce(name string, body object, reply any) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	stream, err := g.post(ctx, name, body)
	if err != nil {
		return err
	}
	defer stream.Close()
	return json.NewDecoder(stream).Decode(reply)
}

// call repeats the request, which must therefore be safe to repeat.
func (g *gateway) call(name string, body object, reply any) error {
	for attempt := 1; ; attempt++ {
		if err := g.callOnce(name, body, reply); err == nil || attempt == attempts || !g.backOff(err) {
			return err
		}
	}
}
